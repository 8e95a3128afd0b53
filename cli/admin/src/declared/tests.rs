//! The difference and the doubts, without a cluster.

use std::collections::BTreeMap;

use kraft_client::AlterOp;
use kraft_model::access::Principal;

use super::change::{Change, Step};
use super::declaration::{Declaration, Part, Place, Placed, Topic};
use super::difference::{Difference, Kept};
use super::doubts::Doubts;
use super::lockout::{Caller, Identity};
use super::observe::{Observed, Surroundings};
use crate::system::{System, Vendor};

fn declared(text: &str) -> Declaration {
    Declaration::of_text(text).expect(text)
}

fn cluster(text: &str) -> Observed {
    Observed::new(declared(text), System::of_vendor(Vendor::Kraft))
}

fn topics(names: &str) -> String {
    let items = names.split_whitespace().map(|name| format!("{{name: '{name}'}}"));
    format!("topics: [{}]", Vec::from_iter(items).join(", "))
}

/// Compares with `--delete` of all parts that the file has.
fn difference(wanted: &Declaration, present: &Observed) -> Difference {
    let deletable = |part: &Part| wanted.check_deletable(&[*part]).is_ok();
    let deleted = Vec::from_iter(Part::ALL.into_iter().filter(deletable));
    Difference::between(wanted, present, &deleted).expect("they can be compared")
}

fn plan(file: &str, present: &Observed) -> Vec<String> {
    let steps = difference(&declared(file), present).steps;
    steps.iter().map(|step| format!("{} {}", step.change.action(), step.text)).collect()
}

fn deleted_topics(file: &str, present: &str) -> String {
    let steps = difference(&declared(file), &cluster(&topics(present))).steps;
    let deleted = steps.iter().filter(|step| step.change.is_deletion());
    Vec::from_iter(deleted.filter_map(|step| step.change.topic())).join(" ")
}

fn suspicions_of(caller: Caller, file: &str, present: &str) -> Vec<String> {
    let (wanted, present) = (declared(file), cluster(present));
    let surroundings = Surroundings { caller, ..Surroundings::default() };
    let doubts = Doubts::of(&wanted, &present, &surroundings, &difference(&wanted, &present).steps);
    doubts.suspicions.into_iter().collect()
}

fn suspicions(file: &str, present: &str) -> Vec<String> {
    suspicions_of(Caller::default(), file, present)
}

#[test]
fn the_plan_has_old_and_new_values_in_units_and_deletes_last() {
    let mut present = cluster(
        "topics: [{name: a, config: {}}, {name: b, config: {segment.bytes: 5MB}}, {name: old}]
acls: []
quotas: [{user: ann, producer_byte_rate: 1MB}, {user: bob, request_percentage: 5}]",
    );
    present.defaults.insert("retention.ms".to_owned(), "604800000".to_owned());
    present.defaults.insert("segment.bytes".to_owned(), "1073741824".to_owned());
    let file = "topics: [{name: a, config: {retention.ms: 360000}}, {name: b, config: {}}]
acls: [{principal: 'User:ann', allow: read, topic: a}]
quotas: [{user: ann, producer_byte_rate: 2097152}]";
    assert_eq!(
        plan(file, &present),
        [
            "alter topic a: retention.ms (default) 7d -> 6m",
            "alter quota of user ann: producer_byte_rate 1MB -> 2MiB",
            "create ACL ALLOW READ to User:ann from * on LITERAL TOPIC a",
            "alter topic b: segment.bytes 5MB -> (default) 1GiB",
            "delete quota request_percentage of user bob",
            "delete topic old, with its records",
        ]
    );
}

#[test]
fn a_dot_in_the_boundary_is_a_dot_and_slashes_enclose_a_regular_expression() {
    let present = "hr.salaries shop.a shop.b shopping";
    assert_eq!(deleted_topics("topics: []", present), present);
    assert_eq!(deleted_topics("{topics: [], owns: {topics: shop.*}}", present), "shop.a shop.b");
    let file = "{topics: [{name: shop.a}], owns: {topics: ['/shop.*/', hr]}}";
    assert_eq!(deleted_topics(file, present), "shop.b shopping");
    assert_eq!(deleted_topics("{topics: [], owns: {topics: []}}", present), "");
}

#[test]
fn a_boundary_that_cannot_be_meant_is_refused() {
    for (owns, why) in [
        (r"{topics: 'shop\..*'}", r"between slashes: /shop\..*/"),
        ("{topics: '${TEAM}.*'}", "not filled in"),
        ("{topics: '/(/'}", "unclosed group"),
        ("{acls: [{}]}", "needs one of principal"),
        ("{acls: [{principal: 'shop-*'}]}", "as in User:shop-*"),
        ("{quotas: shop}", "or 'all'"),
        ("{topic: a}", "did you mean 'topics'?"),
        ("", "nothing below it"),
    ] {
        let mistake = Declaration::of_text(&format!("owns: {owns}")).expect_err(owns);
        assert!(mistake.why.contains(why), "{mistake}");
    }
    let without_acls = declared("{acls: [], owns: {topics: shop.*}}");
    let failure = without_acls.check_deletable(&[Part::Acls]).expect_err("it owns none");
    assert_eq!(failure.reason(), "its 'owns:' has no 'acls:', so it owns none");
}

#[test]
fn the_topics_of_tools_stay_unless_the_boundary_names_them() {
    let of_tools = "_schemas_encoders app-store-changelog app-by-key-repartition connect-offsets \
        docker-connect-status my_connect_configs mm2-offset-syncs.b.internal a.checkpoints.internal \
        heartbeats strimzi.cruisecontrol.metrics schema-changes.inventory kafkasql-journal";
    let present = format!("{of_tools} connections shop.internal");
    for file in ["topics: []", "{topics: [], owns: {topics: '*'}}"] {
        assert_eq!(deleted_topics(file, &present), "connections shop.internal");
    }
    let file = "{topics: [], owns: {topics: ['app-*', '*-changelog', heartbeats, 'connect-*']}}";
    assert_eq!(deleted_topics(file, &present), "app-store-changelog connect-offsets heartbeats");
    assert_eq!(deleted_topics("{topics: [], owns: {topics: '_*'}}", "__consumer_offsets _a"), "_a");
    let kept = difference(&declared("topics: []"), &cluster(&topics("connect-offsets"))).undeclared;
    assert_eq!(kept, [(Part::Topics, "connect-offsets".to_owned(), Kept::OfTool("Kafka Connect"))]);
}

#[test]
fn a_misspelled_name_is_suspected_also_when_an_earlier_run_has_created_it() {
    assert_eq!(
        suspicions(&topics("invocies"), &topics("invoices")),
        ["k.yaml, line 1: 'invocies' is no known topic; did you mean 'invoices'?"]
    );
    assert_eq!(
        suspicions(&topics("invocies"), &topics("invoices invocies")),
        ["the file has the topic 'invocies', but not the similar 'invoices'"]
    );
    let acl = |[user, group]: [&str; 2]| {
        format!("acls: [{{principal: 'User:{user}', allow: read, group: {group}}}]")
    };
    for names in [["biling", "reports"], ["billing", "reprots"]] {
        assert_eq!(suspicions(&acl(names), &acl(["billing", "reports"])).len(), 1, "{names:?}");
    }
}

#[test]
fn ordinary_changes_raise_no_suspicion() {
    let present = format!(
        "{}\nacls: [{{principal: 'Group:ops', allow: read, topic: 'old*'}}]",
        topics("orders-v1 order-eu payments")
    );
    let file = format!(
        "{}\nacls:
- {{principal: 'Group:ops', allow: read, topic: 'old*'}}
- {{principal: 'Group:dev', allow: read, topic: [payments., payment], prefixed: true}}",
        topics("orders-v2 order-us payments refund refunds")
    );
    assert_eq!(suspicions(&file, &present), [""; 0]);
}

#[test]
fn odd_names_that_are_meant_raise_no_suspicion() {
    let present = format!("{}\nacls: []", topics("shop.old ship.events"));
    let file = "owns: {topics: shop.*}
topics: [{name: shop.events}, {name: _connect-offsets}]
acls:
- {principal: 'User:CN=a,O=Acme Inc.', allow: read, topic: _schemas}
- {principal: 'User:b', allow: read, topic: _confluent-, prefixed: true}";
    assert_eq!(suspicions(file, &present), [""; 0]);
}

#[test]
fn what_may_have_been_meant_as_a_topic_or_a_user_is_suspected() {
    let (shop, present) = (topics("shop.a"), "{topics: [{name: shop.a}], acls: []}");
    for (rest, why) in [
        ("{apiVersion: kafka.strimzi.io/v1, kind: KafkaTopc}", "KafkaTopc is left out"),
        ("{apiVersion: v1, kind: Queue, spec: {partitions: 1}}", "Queue is left out"),
        ("owns: {topics: hr.*}", "no file has a topic that is owned here"),
        ("acls: [{principal: 'user:a', allow: read, group: g}]", "exactly 'User:'"),
        ("acls: [{principal: 'Usr:a', allow: read, group: g}]", "exactly 'User:'"),
    ] {
        let found = suspicions(&format!("{shop}\n---\n{rest}"), present);
        assert!(matches!(&found[..], [one] if one.contains(why)), "{rest}: {found:?}");
    }
    for rest in ["owns: {topics: shop.*}", "{owns: {topics: [hr.*, shop.*]}, topics: []}"] {
        assert_eq!(suspicions(&format!("{shop}\n---\n{rest}"), present), [""; 0]);
    }
}

#[test]
fn an_unfilled_template_is_suspected() {
    let present = "{topics: [{name: prod.orders}], acls: [], quotas: []}";
    for (file, why) in [
        ("acls: [{principal: 'User:a', allow: read, topic: '${STAGE}.orders'}]", "not filled in"),
        ("acls: [{principal: 'User:{{ .Values.u }}', allow: read, group: g}]", "not filled in"),
        ("acls: [{principal: 'User:a', allow: read, topic: orders payments}]", "no topic can have"),
        ("quotas: [{user: $USER, producer_byte_rate: 1MB}]", "not filled in"),
        ("topics: [{name: !ENV TOPIC_NAME }]", "the tag !ENV"),
        ("topics: [{name: .orders}]", "an empty variable"),
    ] {
        let found = suspicions(file, present);
        assert!(matches!(&found[..], [one] if one.contains(why)), "{file}: {found:?}");
    }
    assert_eq!(suspicions(&topics("_orders"), &topics("prod_orders")).len(), 1);
    let applied = "acls: [{principal: 'User:a', allow: read, topic: '${STAGE}.orders'}]";
    assert_eq!(suspicions(applied, applied).len(), 1);
    assert_eq!(suspicions("topics: [{name: !!str 7 }]", present), [""; 0]);
}

#[test]
fn only_the_callers_own_right_to_change_acls_is_a_lockout() {
    let acls = |items: &[(&str, &str)]| {
        let item =
            |(user, grant): &_| format!("{{principal: 'User:{user}', {grant}, cluster: true}}");
        format!("acls: [{}]", Vec::from_iter(items.iter().map(item)).join(", "))
    };
    let (deploy, ops) = (("deploy", "allow: alter"), ("ops", "allow: all"));
    let locks_out = |identity, is_super_user, wanted: &[_]| {
        let caller = Caller { identity, may_act_as_broker: Some(is_super_user) };
        !suspicions_of(caller, &acls(wanted), &acls(&[deploy, ops])).is_empty()
    };
    let user = |name| Identity::User(Principal::user(name));
    assert!(locks_out(user("deploy"), false, &[ops]));
    assert!(locks_out(user("deploy"), false, &[deploy, ops, ("*", "deny: alter")]));
    for denial in ["deny: alter, host: 127.0.0.1", "deny: describe"] {
        assert!(locks_out(user("deploy"), false, &[deploy, ops, ("*", denial)]), "{denial}");
    }
    assert!(!locks_out(user("deploy"), false, &[deploy]));
    assert!(!locks_out(user("deploy"), false, &[("deploy", "allow: all")]));
    assert!(!locks_out(user("deploy"), true, &[]));
    assert!(!locks_out(user("admin"), true, &[]));
    assert!(locks_out(Identity::Subject("CN=Deploy,O=Shop".to_owned()), false, &[ops]));
    assert!(locks_out(Identity::Unknown, false, &[ops]));
    assert!(!locks_out(Identity::Unknown, false, &[deploy]));
}

#[test]
fn a_setting_that_redpanda_never_shows_is_no_difference() {
    let file = "topics: [{name: a, config: {min.insync.replicas: 2}}]";
    let mut present = cluster("topics: [{name: a, config: {}}]");
    assert_eq!(plan(file, &present).len(), 1);
    present.system = System::of_vendor(Vendor::Redpanda);
    assert_eq!(plan(file, &present), [""; 0]);
}

#[test]
fn strimzis_topics_are_read_as_its_operator_reads_them() {
    let file = "
apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata: {name: shop}
---
apiVersion: v1
kind: List
items:
- apiVersion: kafka.strimzi.io/v1
  kind: KafkaTopic
  metadata: {name: orders-5f3a, labels: {strimzi.io/cluster: shop}}
  spec:
    topicName: Orders_EU
    partitions: 6
    replicas: 3
    config: {retention.ms: 6.048e+08, segment.bytes: 1_048_576, cleanup.policy: [compact, delete], flush.ms: null}
  status: {topicName: Orders_EU}
---
{apiVersion: kafka.strimzi.io/v1beta2, kind: KafkaTopic, metadata: {name: plain}}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaTopic
metadata: {name: manual, annotations: {strimzi.io/managed: 'false'}}
spec: {partitions: 9}
---
";
    assert_eq!(
        plan(file, &cluster("topics: [{name: manual, partitions: 1, config: {flush.ms: 5}}]")),
        [
            "create topic Orders_EU, partitions 6, replication_factor 3, cleanup.policy compact,delete, \
             retention.ms 7d, segment.bytes 1MiB",
        ]
    );
    assert_eq!(suspicions(file, "topics: []"), [""; 0]);
    for (wrong, right, why) in [
        ("replicationFactor", "replicas", "line 15: the spec of a KafkaTopic has no key"),
        ("platform.confluent.io/v1\n", "kafka.strimzi.io/v1\n", "only Strimzi's can be read"),
        ("name: Orders_EU}, spec: {}}", "name: plain}}", "is declared already, in k.yaml, line 9"),
    ] {
        let mistake = Declaration::of_text(&file.replace(right, wrong)).expect_err(wrong);
        assert!(mistake.to_string().contains(why), "{mistake}");
    }
}

const TEAMS: [&str; 3] = ["shop", "shopping", "hr"];

/// Returns some of the topics, ACLs and quotas that the teams can have. Each name begins with its team.
fn random_items(random: &mut fastrand::Rng) -> String {
    let (mut topics, mut acls, mut quotas) = (Vec::new(), Vec::new(), Vec::new());
    for team in TEAMS {
        for name in ["a", "b", "store-changelog"] {
            let (partitions, factor) = (random.u8(1..4), random.u8(1..4));
            let keys = ["retention.ms", "segment.ms", "min.insync.replicas"];
            let settings = keys.map(|key| format!("{key}: {}", random.u8(1..4)));
            let config = Vec::from_iter(settings.into_iter().filter(|_| random.bool())).join(", ");
            topics.push(format!(
                "{{name: {team}.{name}, partitions: {partitions}, replication_factor: {factor}, config: {{{config}}}}}"
            ));
            quotas
                .push(format!("{{user: {team}.{name}, request_percentage: {}}}", random.u8(1..3)));
            for user in TEAMS {
                let resource = if random.bool() { "topic" } else { "group" };
                acls.push(format!(
                    "{{principal: 'User:{user}.app', allow: read, {resource}: {team}.{name}}}"
                ));
            }
        }
    }
    let [topics, acls, quotas] = [topics, acls, quotas]
        .map(|items| Vec::from_iter(items.into_iter().filter(|_| random.bool())).join(", "));
    format!("topics: [{topics}]\nacls: [{acls}]\nquotas: [{quotas}]")
}

/// Does to a declaration what brokers do.
fn make(cluster: &mut Declaration, Step { change, .. }: &Step) {
    let topics = cluster.topics.get_or_insert_default();
    let placed = |value: &String| Placed { value: value.clone(), place: Place::default() };
    let topic = change.topic().and_then(|name| topics.get_mut(name));
    match (change, topic) {
        (Change::CreateTopic(new), None) => {
            let config = new.configs.iter().map(|(key, value)| (key.clone(), placed(value)));
            let topic = Topic {
                partitions: new.partitions,
                replication_factor: new.replication_factor,
                config: Some(BTreeMap::from_iter(config)),
                ..Topic::default()
            };
            topics.insert(new.name.clone(), topic);
        }
        (Change::Settings { changes, .. }, Some(Topic { config: Some(config), .. })) => {
            for change in changes {
                match change {
                    AlterOp::Set(key, value) => config.insert(key.clone(), placed(value)),
                    AlterOp::Delete(key) => config.remove(key),
                };
            }
        }
        (Change::Replicas(new), Some(topic)) => topic.replication_factor = Some(new.factor as i16),
        (Change::Partitions { count, .. }, Some(topic)) => topic.partitions = Some(*count),
        (Change::DeleteTopic(name), Some(_)) => _ = topics.remove(name),
        (Change::AddAcl(acl), _) => {
            cluster.acls.get_or_insert_default().insert(acl.clone(), Place::default());
        }
        (Change::RemoveAcl(acl), _) => _ = cluster.acls.get_or_insert_default().remove(acl),
        (Change::Quota(quota), _) => {
            let quotas = cluster.quotas.get_or_insert_default();
            for &(kind, rate) in &quota.rates {
                let key = (quota.entity.clone(), kind);
                match rate {
                    Some(value) => quotas.insert(key, Placed { value, place: Place::default() }),
                    None => quotas.remove(&key),
                };
            }
        }
        other => panic!("brokers would refuse {other:?}"),
    }
}

/// Returns all things of a declaration, each with its part and with whether the team `shop` owns it.
fn things(declaration: &Declaration) -> BTreeMap<String, (Part, bool)> {
    let mut things = BTreeMap::new();
    for (name, topic) in declaration.topics.iter().flatten() {
        let is_owned = name.starts_with("shop.");
        things.insert(name.clone(), (Part::Topics, is_owned && !name.ends_with("changelog")));
        for key in topic.config.iter().flat_map(BTreeMap::keys) {
            things.insert(format!("{name} {key}"), (Part::Settings, is_owned));
        }
    }
    for text in declaration.acls.iter().flatten().map(|(acl, _)| acl.to_string()) {
        let is_owned =
            text.contains("TOPIC shop.") || text.contains("User:shop.app from * on LITERAL GROUP");
        things.insert(text, (Part::Acls, is_owned));
    }
    for text in declaration.quotas.iter().flatten().map(|((entity, _), _)| entity.to_string()) {
        let is_owned = text.starts_with("user shop.");
        things.insert(text, (Part::Quotas, is_owned));
    }
    things
}

#[test]
fn exactly_what_is_owned_and_undeclared_is_deleted_and_a_second_run_changes_nothing() {
    let owns = "owns: {topics: shop.*, quotas: [{user: shop.*}], \
        acls: [{topic: shop.*}, {principal: 'User:shop.*', group: '*'}]}";
    let mut deletions = [0; 4];
    for seed in 0..300 {
        let random = &mut fastrand::Rng::with_seed(seed);
        let wanted = declared(&format!("{}\n{owns}", random_items(random)));
        let mut present = cluster(&random_items(random));
        let deleted = Vec::from_iter(Part::ALL.into_iter().filter(|_| random.bool()));
        let compare =
            |present: &_| Difference::between(&wanted, present, &deleted).expect("it can");
        let (before, steps) = (things(&present.declaration), compare(&present).steps);
        steps.iter().for_each(|step| make(&mut present.declaration, step));

        let (in_file, after) = (things(&wanted), things(&present.declaration));
        for (thing, (part, is_owned)) in before {
            let topic = thing.split(' ').next().expect("it has a first word");
            let is_unwanted = is_owned && deleted.contains(&part) && !in_file.contains_key(&thing);
            let is_to_go = match part {
                Part::Settings if !in_file.contains_key(topic) => !after.contains_key(topic),
                _ => is_unwanted,
            };
            assert_eq!(!after.contains_key(&thing), is_to_go, "seed {seed}: {thing}");
            deletions[part as usize] += usize::from(is_to_go && is_unwanted);
        }
        assert!(in_file.keys().all(|thing| after.contains_key(thing)), "seed {seed}");
        let first_deletion = steps.iter().take_while(|step| !step.change.is_deletion()).count();
        assert!(steps[first_deletion..].iter().all(|step| step.change.action() != "create"));
        let again = compare(&present).steps;
        assert!(again.is_empty(), "seed {seed}: {again:?}");
    }
    assert!(deletions.iter().all(|count| *count > 20), "too few were tried: {deletions:?}");
}
