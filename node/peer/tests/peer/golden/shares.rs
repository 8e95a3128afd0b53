//! Examples of the messages about share groups.

use kraft_base::shares::AtLeader;
use kraft_model::share::{Fate, Progress, Span, Store};
use kraft_model::{ErrorCode, LeaderEpoch, Offset, TopicPartition};
use kraft_peer::{BrokerAnswer, BrokerQuestion, Message, ShareQuestion};

fn ask(question: ShareQuestion) -> Message {
    Message::BrokerQuestion {
        id: 5,
        question: BrokerQuestion::Share { group: "workers".to_owned(), question },
    }
}

fn answer(answer: BrokerAnswer) -> Message {
    Message::BrokerAnswer { id: 5, answer }
}

fn example() -> Store {
    let span = |first, end, fate| Span { first: Offset(first), end: Offset(end), fate };
    let spans = vec![span(40, 41, Fate::Returned(2)), span(43, 50, Fate::Finished)];
    Store {
        grant: Offset(9),
        number: 4,
        progress: Progress { epoch: Some(LeaderEpoch(3)), start: Offset(40), spans },
    }
}

pub fn load(partition: TopicPartition) -> Message {
    ask(ShareQuestion::Load { partition, epoch: LeaderEpoch(3), start: Offset(40) })
}

pub fn loaded() -> Message {
    answer(BrokerAnswer::Loaded(Ok(example())))
}

pub fn store(partition: TopicPartition) -> Message {
    ask(ShareQuestion::Store { partition, store: example() })
}

pub fn stored() -> Message {
    answer(BrokerAnswer::Stored(Err(ErrorCode::FencedStateEpoch)))
}

pub fn standings(partition: TopicPartition) -> Message {
    ask(ShareQuestion::Standings(vec![partition]))
}

pub fn found(partition: TopicPartition) -> Message {
    let standing = Some(example().progress.standing());
    answer(BrokerAnswer::Standings(vec![AtLeader {
        partition,
        high_watermark: Offset(70),
        standing,
    }]))
}
