"""What the controller does (model/src/metadata/partition). It may choose any new state of the partition that meets the rules."""

from dataclasses import replace

from ..logic import FALSE, Bool, Function, Term, all_of, any_of, every, if_else, implies
from ..logs import Epoch, Node
from ..protocol import Step, Steps
from .state import COMMIT_EPOCH, BrokerEpoch, PartitionEpoch, State, Version, broker, version

step = Steps[State]()


@step("the controller changes a partition")
def change(it: Step, now: State) -> State:
    """An election, a fenced broker, a lost log, a new min.insync.replicas, or any step of a reassignment."""
    return changed(it, now)


@step("the controller grants a proposal")
def grant(it: Step, now: State) -> State:
    """The same change can complete a reassignment, and so begin an epoch."""
    view = it.choose("the leader's view", Version)
    is_member, named = it.choose_function("is member", Node, Bool), it.choose_function("broker epoch", Node, BrokerEpoch)
    is_new = Function(lambda member: all_of(is_member(member), ~now.in_isr(now.latest(), member)))
    was_proposed = any_of(now.in_isr(view, broker), now.proposal(now.partition_epoch(view), broker, named(broker)))
    it.given("the proposal was sent", all_of(view <= now.latest(), every(broker, where=[is_member(broker)], holds=was_proposed)))
    it.require("a granted proposal names the present partition epoch", now.partition_epoch(view) == now.latest_partition_epoch())
    it.require(
        "a new member is registered with the broker epoch in the proposal",
        every(broker, where=[is_new(broker)], holds=named(broker) == now.registration(broker)),
    )
    after = changed(it, now, is_proposed=is_new)
    is_admitted = Function(lambda member: all_of(is_new(member), after.in_isr(after.latest(), member)))
    return replace(after, admitted=now.admitted.add(now.latest_partition_epoch(), when=is_admitted))


@step("the controller refuses a proposal")
def refuse(it: Step, now: State) -> State:
    """Only INELIGIBLE_REPLICA is such a refusal. After any other error the leader still waits for the proposed members."""
    asked, after = it.choose("partition epoch of the proposal", PartitionEpoch), changed(it, now)
    it.require("a refused proposal names the present partition epoch", asked == now.latest_partition_epoch())
    it.require("a refusal raises the partition epoch", after.latest_partition_epoch() != now.latest_partition_epoch())
    return replace(after, refusal=now.refusal.add(asked))


@step("the controller elects a successor")
def hand_over(it: Step, now: State) -> State:
    successor = it.choose("successor", Node)
    epoch, broker_epoch = it.choose("epoch of the resignation", Epoch), it.choose("broker epoch", BrokerEpoch)
    it.given("the resignation was sent", now.resignation(epoch, successor, broker_epoch))
    it.require("a resignation names the present leader epoch", epoch == now.latest_epoch())
    it.require("a successor is registered with the broker epoch in the resignation", broker_epoch == now.registration(successor))
    return changed(it, now, is_successor=Function(lambda member: member == successor))


NOBODY = Function(lambda _: FALSE)


def changed(it: Step, now: State, is_proposed: Function = NOBODY, is_successor: Function = NOBODY) -> State:
    """The rules of each change."""
    after = next_version(it, now)
    old, new = now.latest(), after.latest()
    keeps_epoch = after.latest_epoch() == now.latest_epoch()
    is_leader = after.is_elected(after.latest_epoch(), broker)

    it.require(
        "the epochs of a partition never fall",
        all_of(now.latest_epoch() <= after.latest_epoch(), now.latest_partition_epoch() <= after.latest_partition_epoch()),
    )
    it.require(
        "a new isr or leader epoch raises the partition epoch",
        implies(
            after.latest_partition_epoch() == now.latest_partition_epoch(),
            all_of(keeps_epoch, every(broker, holds=after.in_isr(new, broker) == now.in_isr(old, broker))),
        ),
    )
    it.require(
        "a change of the leader raises the leader epoch",
        implies(keeps_epoch, every(broker, holds=is_leader == now.is_elected(now.latest_epoch(), broker))),
    )
    it.require(
        "removing a replica raises the leader epoch",
        every(broker, where=[keeps_epoch, now.is_replica(old, broker)], holds=after.is_replica(new, broker)),
    )
    it.require("a leader is in the isr", every(broker, where=[is_leader], holds=after.in_isr(new, broker)))
    it.require(
        "only replicas are eligible",
        every(broker, where=[after.is_eligible(new, broker)], holds=after.is_replica(new, broker)),
    )
    it.require(
        "within a leader epoch only proposed members join the isr",
        every(broker, where=[keeps_epoch, after.in_isr(new, broker), ~now.in_isr(old, broker)], holds=is_proposed(broker)),
    )
    may_join = all_of(after.in_isr(new, broker), any_of(is_proposed(broker), is_successor(broker)))
    it.require(
        "a replica becomes eligible only as a proposed member or a successor",
        every(broker, where=[after.is_eligible(new, broker), ~now.is_eligible(old, broker)], holds=may_join),
    )
    it.require(
        "the elr is empty beside an isr of min.insync.replicas",
        every(broker, where=[after.has_min_isr(new)], holds=~after.in_elr(new, broker)),
    )
    keep_enough_eligible(it, now, after)
    is_heir = Function(lambda heir: if_else(now.latest_epoch() <= COMMIT_EPOCH, after.is_eligible(new, heir), now.is_heir(heir)))
    return replace(after, is_heir=is_heir)


def keep_enough_eligible(it: Step, now: State, after: State) -> None:
    is_reported = it.choose_function("is reported to have lost data", Node, Bool)
    are_enough = it.choose("min.insync.replicas replicas are eligible", Bool)
    is_eligible = after.is_eligible(after.latest(), broker)
    all_stay = every(broker, where=[now.is_eligible(now.latest(), broker), ~is_reported(broker)], holds=is_eligible)
    it.require("all that lost no data stay eligible, or min.insync.replicas are eligible", any_of(all_stay, are_enough))
    it.given("no loss is reported of a sound broker", every(broker, where=[is_reported(broker)], holds=~now.is_sound(broker)))
    it.given(
        "fewer than min.insync.replicas brokers lose data",
        implies(all_of(now.counts_losses(), are_enough), after.has_sound_eligible_replica()),
    )


def next_version(it: Step, now: State) -> State:
    """The metadata with one more version, about which nothing is known yet."""
    new, epoch = it.choose("version", Version), it.choose("leader epoch", Epoch)
    leader, has_leader = it.choose("leader", Node), it.choose("has a leader", Bool)
    is_next = all_of(now.latest() < new, every(version, holds=any_of(version <= now.latest(), new <= version)))
    it.given("the metadata is one sequence of versions", is_next)

    def is_leader(candidate: Term) -> Term:
        return all_of(has_leader, candidate == leader)

    return replace(
        now,
        latest=now.latest.set(to=new),
        leader_epoch=now.leader_epoch.set(new, to=epoch),
        partition_epoch=now.partition_epoch.set(new, to=it.choose("partition epoch", PartitionEpoch)),
        is_replica=now.is_replica.set(new, to=it.choose_function("replicas", Node, Bool)),
        in_isr=now.in_isr.set(new, to=it.choose_function("isr", Node, Bool)),
        in_elr=now.in_elr.set(new, to=it.choose_function("elr", Node, Bool)),
        has_min_isr=now.has_min_isr.set(new, to=it.choose("has min.insync.replicas", Bool)),
        is_elected=now.is_elected.set(epoch, to=Function(is_leader)),
    )


@step("the count of losses begins again")
def count_losses_anew(it: Step, now: State) -> State:
    """Nothing happens in the cluster. Brokers that have lost data and registered since may be called sound again."""
    after = replace(now, is_sound=it.choose_function("is sound from now on", Node, Bool))
    it.given(
        "a loss that is not registered yet counts again",
        every(broker, where=[now.has_lost_data(broker)], holds=~after.is_sound(broker)),
    )
    it.given("a count begins with a sound eligible replica", implies(after.counts_losses(), after.has_sound_eligible_replica()))
    return after


@step("the controller registers a process")
def register(it: Step, now: State) -> State:
    """It follows the changes in the same batch. The process ignores older metadata, and would lead if this version named it."""
    restarted, broker_epoch = it.choose("broker", Node), it.choose("broker epoch", BrokerEpoch)
    reports_loss, has_lost_data = it.choose("reports a loss", Bool), now.has_lost_data(restarted)
    is_leader, is_eligible = now.is_elected(now.latest_epoch(), restarted), now.is_eligible(now.latest(), restarted)
    it.given("a broker notices that it has lost data", implies(has_lost_data, reports_loss))
    it.given("a new process gets a higher broker epoch", now.registration(restarted) < broker_epoch)
    it.require("a new process is not the leader", ~is_leader)
    it.require("a new process that has lost data is not eligible", implies(reports_loss, ~is_eligible))
    is_void = all_of(has_lost_data, now.latest_epoch() <= COMMIT_EPOCH)
    return replace(
        now,
        registration=now.registration.set(restarted, to=broker_epoch),
        view=now.view.set(restarted, to=now.latest()),
        is_running=now.is_running.add(restarted),
        is_leading=now.is_leading.set(restarted, to=is_leader),
        has_lost_data=now.has_lost_data.set(restarted, to=FALSE),
        has_confirmed=now.has_confirmed.set(restarted, to=all_of(now.has_confirmed(restarted), ~is_void)),
    )
