//! The permissions that each API needs, from the table in docs/compatibility.md.

use std::collections::BTreeMap;
use std::fmt::Debug;

use bytes::Bytes;
use kraft_messages::{
    CreateTopicsRequest, DeleteTopicsRequest, DescribeConfigsRequest, OffsetFetchRequest,
};
use kraft_protocol::{Api, Row, TABLE, Visitor, decode};
use proto_kafka::messages::*;
use proto_kafka::protocol::{Decodable, HeaderVersion, Request};

use crate::client::{encoded, framed};
use crate::samples::{Sample, TOPIC, TOPIC_ID, filled, name, string};
use crate::shares::first_fetch;

const BROKER: i8 = 4;
const GROUP: i8 = 32;

/// The versions of a request in one form, with the permissions from its row.
pub struct Need {
    pub api: &'static Row,
    /// Permissions that are needed together are joined by `and`, in the order of their errors, and alternatives by `, or`.
    pub permissions: &'static str,
    pub requests: Requests,
}

pub struct Requests {
    /// The request in each version that has this form.
    pub frames: Vec<(i16, Bytes)>,
    /// Decodes a response to text.
    pub show: fn(Bytes, i16) -> String,
}

impl Requests {
    fn since(mut self, first: i16) -> Requests {
        self.frames.retain(|(version, _)| *version >= first);
        self
    }
}

/// The rows of the page. Each names a served API with its key and its versions.
pub fn table() -> Vec<Need> {
    let lines = include_str!("../../../../../docs/compatibility.md").lines();
    let from_header = lines.skip_while(|line| *line != "| key | API | versions | permissions |");
    let rows = from_header.take_while(|line| line.starts_with('|')).skip(2);
    let mut special = special_forms();
    let table = rows.map(|row| need(row, &mut special)).collect();
    assert!(special.is_empty(), "docs/compatibility.md lacks the rows {:?}", special.keys());
    table
}

fn need(row: &'static str, special: &mut BTreeMap<&str, Requests>) -> Need {
    let cells: Vec<&str> = row.split('|').map(str::trim).collect();
    let ["", key, form, versions, permissions, ""] = cells[..] else {
        panic!("a row has four cells: {row}")
    };
    let api = TABLE.iter().find(|api| Some(api.schema.name) == form.split(' ').next());
    let api = api.unwrap_or_else(|| panic!("this API is not served: {row}"));
    let requests = special.remove(form).unwrap_or_else(|| {
        assert_eq!(form, api.schema.name, "`special_forms` has no request for this row");
        decode(api.key, api.max, &mut filled(api, api.max), Generated).expect("a request")
    });
    let first = requests.frames[0].0;
    let range = |from, to| if from == to { format!("{from}") } else { format!("{from}-{to}") };
    let mut served = range(first.max(api.min), api.max);
    if first < api.min {
        served += &format!(", legacy {}", range(first, api.min - 1));
    }
    assert_eq!((key, versions), (&*api.key.to_string(), &*served), "key and versions of {form}");
    Need { api, permissions, requests }
}

/// A request that is generated from its schema, with a value in each field.
struct Generated;

impl Visitor for Generated {
    type Output = Requests;

    fn visit<A: Api>(self, _: A) -> Requests {
        edited::<A>(|_, _| {})
    }
}

fn sampled<R: Sample + Request<Response: Debug>>() -> Requests {
    edited::<R>(|request, version| *request = R::sample(version))
}

fn edited<R: Request<Response: Debug>>(edit: fn(&mut R, i16)) -> Requests {
    let api = TABLE.iter().find(|api| api.key == R::KEY).expect("a served API");
    let frames = api.versions(true).map(|version| {
        let mut request = R::decode(&mut filled(api, version), version).expect("a request");
        edit(&mut request, version);
        (version, framed(&encoded(&request, version, 1)))
    });
    let show = |mut frame: Bytes, version| {
        ResponseHeader::decode(&mut frame, R::Response::header_version(version)).expect("a header");
        format!("{:?}", R::Response::decode(&mut frame, version).expect("a response"))
    };
    Requests { frames: frames.collect(), show }
}

/// The rows for which a generated request is not enough.
#[rustfmt::skip]
fn special_forms() -> BTreeMap<&'static str, Requests> {
    BTreeMap::from([
        ("AlterConfigs for a broker", edited::<AlterConfigsRequest>(|it, _| it.resources[0].resource_type = BROKER)),
        ("CreateTopics", edited(with_new_topic)),
        ("DeleteTopics", edited::<DeleteTopicsRequest>(|it, _| it.topics.iter_mut().for_each(|it| it.topic_id = uuid::Uuid::nil()))),
        ("DeleteTopics for topic ids", edited::<DeleteTopicsRequest>(by_id).since(6)),
        ("DescribeConfigs for a broker", edited::<DescribeConfigsRequest>(|it, _| it.resources[0].resource_type = BROKER)),
        ("DescribeConfigs for a group", edited::<DescribeConfigsRequest>(|it, _| it.resources[0].resource_type = GROUP)),
        ("DescribeQuorum", sampled::<DescribeQuorumRequest>()),
        ("ElectLeaders", sampled::<ElectLeadersRequest>()),
        ("Fetch", sampled::<FetchRequest>()),
        ("FindCoordinator", sampled::<FindCoordinatorRequest>()),
        ("FindCoordinator for a transactional id", edited::<FindCoordinatorRequest>(|it, version| it.key_type = (version > 0).into()).since(1)),
        ("IncrementalAlterConfigs", sampled::<IncrementalAlterConfigsRequest>()),
        ("IncrementalAlterConfigs for a broker", edited::<IncrementalAlterConfigsRequest>(|it, _| it.resources[0].resource_type = BROKER)),
        ("IncrementalAlterConfigs for a group", edited::<IncrementalAlterConfigsRequest>(|it, _| it.resources[0].resource_type = GROUP)),
        ("InitProducerId for an idempotent producer", sampled::<InitProducerIdRequest>()),
        ("JoinGroup", sampled::<JoinGroupRequest>()),
        ("Metadata", edited::<MetadataRequest>(|it, _| ask_for(it, TOPIC))),
        ("Metadata for topic ids", edited::<MetadataRequest>(ask_for_id).since(12)),
        ("Metadata for a topic that it creates", edited::<MetadataRequest>(|it, _| ask_for(it, "missing"))),
        // Version 0 is refused before its topics are looked at.
        ("OffsetFetch", edited::<OffsetFetchRequest>(|_, _| {}).since(1)),
        ("Produce", sampled::<ProduceRequest>()),
        ("Produce for a transaction", edited::<ProduceRequest>(transactional)),
        ("ShareAcknowledge", edited::<kraft_messages::ShareAcknowledgeRequest>(|it, _| it.share_session_epoch = 1)),
        ("ShareFetch", edited::<kraft_messages::ShareFetchRequest>(|it, _| *it = first_fetch(TOPIC))),
        ("StreamsGroupHeartbeat", edited(with_plain_topology)),
    ])
}

fn with_plain_topology(request: &mut kraft_messages::StreamsGroupHeartbeatRequest, _: i16) {
    for it in request.topology.iter_mut().flat_map(|it| &mut it.subtopologies) {
        it.source_topic_regex.clear();
        it.copartition_groups.clear();
    }
}

fn with_new_topic(request: &mut CreateTopicsRequest, _: i16) {
    let topic = kraft_messages::CreatableTopic::default().with_name(name("new"));
    request.topics = vec![topic.with_num_partitions(1).with_replication_factor(1)];
    (request.timeout_ms, request.validate_only) = (1000, false);
}

fn by_id(request: &mut DeleteTopicsRequest, _: i16) {
    for topic in &mut request.topics {
        (topic.name, topic.topic_id) = (None, TOPIC_ID);
    }
}

fn ask_for(request: &mut MetadataRequest, topic: &str) {
    let wanted = metadata_request::MetadataRequestTopic::default().with_name(Some(name(topic)));
    request.topics = Some(vec![wanted]);
}

fn ask_for_id(request: &mut MetadataRequest, version: i16) {
    for topic in request.topics.iter_mut().flatten().filter(|_| version >= 12) {
        (topic.name, topic.topic_id) = (None, TOPIC_ID);
    }
}

fn transactional(request: &mut ProduceRequest, version: i16) {
    let id = TransactionalId(string(TOPIC));
    *request = ProduceRequest::sample(version).with_transactional_id(Some(id));
}
