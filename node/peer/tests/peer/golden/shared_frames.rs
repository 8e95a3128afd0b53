//! Messages that share the frames of others have the bytes of those, whose encoding is stored.

use bytes::Bytes;
use kraft_base::quorum_view::{QuorumView, VoterView};
use kraft_base::registry::{ApiRequest, RegistryQuestion};
use kraft_model::time::Time;
use kraft_model::{DirectoryId, NodeId, Offset};
use kraft_peer::{
    BrokerQuestion, Clock, Message, TimeRequest, TimeResponse, decode_frame, encode_message,
};

#[track_caller]
fn assert_travels_as(message: Message, carrier: Message) {
    let bytes = encode_message(carrier).expect("a message of ours");
    assert_eq!(encode_message(message.clone()).expect("a message of ours"), bytes);
    assert_eq!(decode_frame(&bytes).expect("a frame of ours"), message);
}

#[test]
fn a_request_for_the_time_has_its_clock_in_the_id() {
    for (clock, bit) in [(Clock::Wall, 62), (Clock::Cluster, 61)] {
        let request = Message::TimeRequest(TimeRequest { clock, sent_ms: 700 });
        assert_travels_as(request, Message::DescribeQuorum { id: (1 << bit) + 700 });
    }
}

#[test]
fn the_time_travels_as_the_only_observer() {
    for (is_confirmed, last_caught_up_ms) in [(true, 9_000), (false, -1)] {
        let response = TimeResponse {
            request: TimeRequest { clock: Clock::Cluster, sent_ms: 700 },
            time: Time { ms: 9_000, is_confirmed },
            sender: NodeId(2),
            directory: DirectoryId(5),
            is_controller: true,
        };
        let observer = VoterView {
            id: NodeId(2),
            directory: DirectoryId(5),
            end: Offset(-1),
            last_fetch_ms: 9_000,
            last_caught_up_ms,
            controller: true,
            endpoints: Vec::new(),
        };
        let view = QuorumView { observers: vec![observer], ..QuorumView::default() };
        let carrier = Message::QuorumDescribed { id: (1 << 61) + 700, view };
        assert_travels_as(Message::TimeResponse(response), carrier);
    }
}

#[test]
fn a_response_without_a_time_is_refused() {
    let empty = Message::QuorumDescribed { id: 1 << 62, view: QuorumView::default() };
    assert!(decode_frame(&encode_message(empty).expect("a message of ours")).is_err());
}

#[test]
fn the_question_for_the_revision_travels_as_a_forwarded_request() {
    let ask =
        |question| Message::BrokerQuestion { id: 5, question: BrokerQuestion::Registry(question) };
    let request =
        ApiRequest { method: "REVISION".to_owned(), target: "/".to_owned(), body: Bytes::new() };
    assert_travels_as(ask(RegistryQuestion::Revision), ask(RegistryQuestion::Forward(request)));
}
