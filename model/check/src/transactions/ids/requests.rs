//! The requests of the clients. Transactional ids and partitions are numbers.

use kraft_model::collect::CollectByInsert;
use kraft_model::transaction::{Add, End, Init, Outcome, Producer, Request, TransactionVersion};

use super::super::bounds::name;
use super::super::parts::coordinator::IDS;

pub(super) fn init(id: usize, timeout_ms: i32, expected: Option<Producer>) -> Request {
    Request::Init(Init { id: IDS[id].to_owned(), timeout_ms, expected, fresh: None })
}

pub(super) fn add(id: usize, producer: Producer, partitions: std::ops::Range<usize>) -> Add {
    Add { id: IDS[id].to_owned(), producer, partitions: partitions.map(name).collect_by_insert() }
}

pub(super) fn end(
    id: usize,
    producer: Producer,
    outcome: Outcome,
    version: TransactionVersion,
) -> Request {
    Request::End(End { id: IDS[id].to_owned(), producer, outcome, version, fresh: None })
}
