//! Examples of the messages of the schema registry.

use bytes::Bytes;
use kraft_base::registry::{ApiRequest, ApiResponse, RegistryAnswer, RegistryQuestion, Unanswered};
use kraft_model::{ErrorCode, LeaderEpoch, TopicPartition};
use kraft_peer::{BrokerAnswer, BrokerQuestion, Message};

pub fn all(partition: TopicPartition) -> [(&'static str, Message); 5] {
    let ask = |it| Message::BrokerQuestion { id: 5, question: BrokerQuestion::Registry(it) };
    let answer = |it| Message::BrokerAnswer { id: 5, answer: BrokerAnswer::Registry(it) };
    let (method, target, body) =
        ("PUT".to_owned(), "/config".to_owned(), Bytes::from_static(b"{}"));
    let unanswered = Unanswered { code: ErrorCode::NotLeaderOrFollower, is_in_doubt: true };
    [
        (
            "registry-forward",
            ask(RegistryQuestion::Forward(ApiRequest { method, target, body: body.clone() })),
        ),
        (
            "registry-response",
            answer(RegistryAnswer::Response(Ok(ApiResponse { status: 200, body }))),
        ),
        ("registry-unanswered", answer(RegistryAnswer::Response(Err(unanswered)))),
        ("registry-epoch", ask(RegistryQuestion::LeaderEpoch(partition))),
        ("registry-epoch-found", answer(RegistryAnswer::LeaderEpoch(Ok(LeaderEpoch(3))))),
    ]
}
