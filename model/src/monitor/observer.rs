//! One node's part: it exchanges pulses, and notices when others have replaced it (H1, H6).

use std::collections::BTreeMap;

use crate::metadata::{Ailment, Image, Notice};
use crate::{Bug, Incarnation, NodeId, Offset, Rules};

use super::diagnosis::Diagnosis;
use super::probation::Probations;
use super::pulse::{Delay, DiskReport, Pulse, Report, Ticks};

/// The age of an echo. It is 1 or 2 between healthy nodes, because each side answers only at its next tick.
const ECHO_LATE: Ticks = 4;
const ECHO_OVERDUE: Ticks = 7;

/// The age of all echoes at which a broker sends its clients on. Any earlier, the others would still send them back.
const CUT_OFF: Ticks = 10;

/// The age of a sync.
const SYNC_LATE: Ticks = 3;
const SYNC_OVERDUE: Ticks = 6;

/// The time for the first echo of a node, to which a link must be opened first.
const FIRST_ECHO: Ticks = 20;

/// What a node knows at a tick.
pub struct Surroundings<'a> {
    /// The committed metadata.
    pub image: &'a Image,
    /// The end of the metadata by which this broker serves clients. It is lower while the disk holds the rest up.
    pub served_end: Offset,
    pub controller: Option<NodeId>,
    pub disk: DiskWaits,
    /// The last tick is long ago: this process was stopped, or got no processor.
    pub was_suspended: bool,
}

/// The work of a node that waits for its disks.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct DiskWaits {
    /// The age of the oldest sync that an acknowledgement or a probe waits for.
    pub longest: Ticks,
    /// A shard has been in one turn since the last tick, perhaps in a write.
    pub has_long_turn: bool,
    /// The probe that began at the last tick has ended.
    pub has_quick_probe: bool,
}

/// What the shell must do after a tick.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Outcome {
    pub pulses: Vec<(NodeId, Pulse)>,
    /// Sync a file in each directory, unless the last probe still runs.
    pub wants_probe: bool,
    /// For the controller machine of this node.
    pub notices: Vec<Notice>,
    /// H6: clients must look for the leaders of this broker's partitions elsewhere.
    pub is_replaced: bool,
    pub is_controller_overdue: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Monitor<R> {
    rules: R,
    me: NodeId,
    has_own_timeouts: bool,
    now: Ticks,
    /// The active brokers and the active controller.
    watched: BTreeMap<NodeId, Watched>,
    /// The last pulse of each node, with the tick before its arrival.
    received: BTreeMap<NodeId, (Ticks, Pulse)>,
    probations: Probations,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Watched {
    /// `None` for a node that is only a controller.
    incarnation: Option<Incarnation>,
    since: Ticks,
    /// The last tick from `since` on that the node has echoed.
    echoed: Option<Ticks>,
    /// Its process is known to be dead.
    has_ended: bool,
    has_own_timeouts: bool,
}

impl Watched {
    fn new(incarnation: Option<Incarnation>, since: Ticks) -> Watched {
        Watched { incarnation, since, echoed: None, has_ended: false, has_own_timeouts: false }
    }

    fn delay(&self, now: Ticks) -> Option<Delay> {
        match self.echoed {
            Some(echoed) => delay_by_age(now - echoed, ECHO_LATE, ECHO_OVERDUE),
            None => delay_by_age(now - self.since, 0, FIRST_ECHO),
        }
    }

    fn is_out_of_reach(&self, now: Ticks) -> bool {
        match self.echoed {
            Some(echoed) => now - echoed >= CUT_OFF,
            None => now - self.since >= FIRST_ECHO,
        }
    }
}

fn delay_by_age(age: Ticks, late: Ticks, overdue: Ticks) -> Option<Delay> {
    if age >= overdue {
        Some(Delay::Overdue)
    } else if age >= late {
        Some(Delay::Late)
    } else {
        None
    }
}

impl<R: Rules> Monitor<R> {
    pub fn new(rules: R, me: NodeId, has_own_timeouts: bool) -> Monitor<R> {
        Monitor {
            rules,
            me,
            has_own_timeouts,
            now: 0,
            watched: BTreeMap::new(),
            received: BTreeMap::new(),
            probations: Probations::default(),
        }
    }

    pub fn receive(&mut self, from: NodeId, pulse: Pulse) {
        if let Some(watched) = self.watched.get_mut(&from) {
            // Other ticks are those of an earlier process, or from before a suspension.
            let echo = pulse.echo.filter(|echo| (watched.since..=self.now).contains(echo));
            watched.echoed = watched.echoed.max(echo);
            watched.has_ended = false;
            watched.has_own_timeouts = pulse.report.has_own_timeouts;
        }
        self.received.insert(from, (self.now, pulse));
    }

    /// The port of this process refuses connections.
    pub fn process_ended(&mut self, node: NodeId, incarnation: Incarnation) {
        if let Some(watched) = self.watched.get_mut(&node) {
            watched.has_ended |= watched.incarnation == Some(incarnation);
        }
    }

    pub fn tick(&mut self, around: &Surroundings<'_>) -> Outcome {
        self.now += 1;
        self.follow_members(around);
        let report = self.report(around.disk);
        let is_overdue = |node| report.delay_of(node) == Some(Delay::Overdue);
        Outcome {
            pulses: self.pulses(around.image, &report),
            wants_probe: self.wants_probe(around, &report),
            notices: self.judge(around, &report),
            is_replaced: self.has_missed_replacement(around) || self.is_cut_off(),
            is_controller_overdue: around.controller.is_some_and(is_overdue),
        }
    }

    fn follow_members(&mut self, around: &Surroundings<'_>) {
        let mut members = BTreeMap::new();
        let takes_part =
            around.image.broker(self.me).is_some() || around.controller == Some(self.me);
        if takes_part {
            members.extend(around.controller.map(|controller| (controller, None)));
            for broker in around.image.active_brokers() {
                members.insert(broker.id, Some(broker.incarnation));
            }
            members.remove(&self.me);
        }
        self.watched.retain(|node, watched| members.get(node) == Some(&watched.incarnation));
        for (node, incarnation) in members {
            let watched = self.watched.entry(node).or_insert(Watched::new(incarnation, self.now));
            if around.was_suspended {
                watched.since = self.now;
                watched.echoed = None;
            }
        }
        let is_recent = |arrived: Ticks| self.now - arrived < ECHO_OVERDUE;
        self.received.retain(|_, (arrived, _)| takes_part && is_recent(*arrived));
    }

    fn report(&self, disk: DiskWaits) -> Report {
        let mut delayed = Vec::new();
        for (&node, watched) in &self.watched {
            delayed.extend(watched.delay(self.now).map(|delay| (node, delay)));
        }
        let disk = match delay_by_age(disk.longest, SYNC_LATE, SYNC_OVERDUE) {
            Some(delay) => DiskReport::Delayed(delay),
            None if disk.has_quick_probe => DiskReport::Quick,
            None => DiskReport::Untested,
        };
        Report { delayed, disk, has_own_timeouts: self.has_own_timeouts }
    }

    /// A fenced broker is not watched, but gets pulses as long as it sends some.
    fn pulses(&self, image: &Image, report: &Report) -> Vec<(NodeId, Pulse)> {
        let is_inactive =
            |node: &&NodeId| !self.watched.contains_key(node) && image.broker(**node).is_some();
        let inactive = self.received.keys().filter(is_inactive);
        let pulse_to = |&node: &NodeId| {
            let is_fenced = image.broker(node).is_some_and(|broker| broker.fenced);
            let is_set_aside = is_fenced || image.ailment_of(node).is_some();
            let pulse = Pulse {
                tick: self.now,
                echo: self.received.get(&node).map(|(_, pulse)| pulse.tick),
                report: report.clone(),
                set_aside_at: is_set_aside.then_some(image.end),
            };
            (node, pulse)
        };
        self.watched.keys().chain(inactive).map(pulse_to).collect()
    }

    /// H2: a node tests its disks only if they may be slow, or if it may have to be a witness against another's.
    fn wants_probe(&self, around: &Surroundings<'_>, own: &Report) -> bool {
        let needs_witness = |(node, (_, pulse)): (&NodeId, &(Ticks, Pulse))| {
            pulse.report.disk.is_delayed()
                && self.watched.get(node).is_some_and(|watched| watched.incarnation.is_some())
                && around.image.ailment_of(*node).is_none()
        };
        own.disk.is_delayed()
            || around.disk.has_long_turn
            || around.image.ailment_of(self.me) == Some(Ailment::Disk)
            || self.received.iter().any(needs_witness)
    }

    fn judge(&mut self, around: &Surroundings<'_>, own: &Report) -> Vec<Notice> {
        if around.controller != Some(self.me) {
            self.probations.interrupt();
            return Vec::new();
        }
        let mut reports = BTreeMap::from([(self.me, own)]);
        for (&node, (_, pulse)) in &self.received {
            if self.watched.contains_key(&node) && own.delay_of(node).is_none() {
                reports.insert(node, &pulse.report);
            }
        }
        if self.obeys_own_timeouts() {
            let suspects = around.image.suspects().into_keys();
            return suspects.map(|broker| Notice::Recovered { broker }).collect();
        }
        let diagnosis = Diagnosis::new(self.rules, around.image, self.me, reports);
        self.probations.decide(self.rules, around.image, &diagnosis)
    }

    /// H2: whoever has set a timeout gets exactly that time.
    fn obeys_own_timeouts(&self) -> bool {
        let has_own_timeouts =
            self.has_own_timeouts || self.watched.values().any(|watched| watched.has_own_timeouts);
        has_own_timeouts && !self.rules.injects(Bug::IgnoreOwnTimeouts)
    }

    /// H6: another node has newer metadata, in which this broker is fenced or suspected.
    fn has_missed_replacement(&self, around: &Surroundings<'_>) -> bool {
        let mut pulses = self.received.values().map(|(_, pulse)| pulse);
        pulses.any(|pulse| pulse.set_aside_at > Some(around.served_end))
            && !self.rules.injects(Bug::ReplacedLeaderStays)
    }

    /// H6: no node responds, and some broker that may still run could have taken over.
    fn is_cut_off(&self) -> bool {
        let may_take_over = |watched: &Watched| watched.incarnation.is_some() && !watched.has_ended;
        self.watched.values().all(|watched| watched.is_out_of_reach(self.now))
            && self.watched.values().any(may_take_over)
            && !self.obeys_own_timeouts()
            && !self.rules.injects(Bug::CutOffLeaderStays)
    }
}
