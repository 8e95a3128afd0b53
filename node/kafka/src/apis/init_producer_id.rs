//! InitProducerId: the id of an idempotent or transactional producer (KIP-98, K6, T7).

use kraft_model::ErrorCode;
use kraft_model::transaction::{Init, Producer};
use proto_kafka::messages::{InitProducerIdRequest, InitProducerIdResponse, ProducerId};

use super::wire::{fencing_error, producer};
use super::{Api, Call, Operation, Versions};

/// The first version with PRODUCER_FENCED.
const FENCED_VERSION: i16 = 4;

impl Api for InitProducerIdRequest {
    const SERVED: Versions = 0..=5;
    const FOR_CONTROLLER: bool = true;

    async fn answer(self, call: &Call) -> InitProducerIdResponse {
        match init(self, call).await {
            Ok(producer) => InitProducerIdResponse::default()
                .with_producer_id(ProducerId(producer.id.0))
                .with_producer_epoch(producer.epoch.0),
            Err(error) => InitProducerIdResponse::default()
                .with_error_code(fencing_error(error, call.version, FENCED_VERSION).code())
                .with_producer_id(ProducerId(-1))
                .with_producer_epoch(-1),
        }
    }
}

async fn init(request: InitProducerIdRequest, call: &Call) -> Result<Producer, ErrorCode> {
    let known = producer(request.producer_id, request.producer_epoch);
    let expected = match (known.id.0 != -1, known.epoch.0 != -1) {
        (true, true) => Ok(Some(known)),
        (false, false) => Ok(None),
        _ => Err(ErrorCode::InvalidRequest),
    };
    let Some(id) = &request.transactional_id else {
        let granted = call.authorize_idempotence()?;
        expected?;
        let id = call.producer_id(granted).await?;
        return Ok(Producer::first(kraft_model::ProducerId(id)));
    };
    let granted = call.authorize_transactional_id(Operation::Write, id)?;
    let timeout_ms = request.transaction_timeout_ms;
    let init = Init { id: id.to_string(), timeout_ms, expected: expected?, fresh: None };
    call.init_transactional_id(granted.with(init)).await
}
