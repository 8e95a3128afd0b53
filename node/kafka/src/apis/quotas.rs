//! DescribeClientQuotas and AlterClientQuotas (KIP-546).

use kraft_model::ErrorCode;
use kraft_model::access::stored_address;
use kraft_model::collect::IndirectSort;
use kraft_model::metadata::Refusal;
use kraft_model::quota::{
    Entity, EntityFilter, EntityType, Name, QuotaChange, QuotaKind, Rate, Rates,
};
use proto_kafka::messages::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, DescribeClientQuotasRequest,
    DescribeClientQuotasResponse, alter_client_quotas_request as asked,
    alter_client_quotas_response as altered, describe_client_quotas_response as described,
};

use super::wire::{invalid, outcome, refused, string};
use super::{Api, Call, Operation, Versions};
use crate::call::no_result;

/// The memory for an entity in a response.
const ENTITY_BYTES: usize = 700;

/// How a filter compares names.
const MATCH_EXACT: i8 = 0;
const MATCH_DEFAULT: i8 = 1;
const MATCH_ANY: i8 = 2;

impl Api for DescribeClientQuotasRequest {
    const SERVED: Versions = 0..=1;

    fn answer_bytes(&self, call: &Call) -> usize {
        call.cluster().quota_count() * ENTITY_BYTES
    }

    async fn answer(self, call: &Call) -> DescribeClientQuotasResponse {
        let answer = DescribeClientQuotasResponse::default();
        match describe(call, &self) {
            Ok(entries) => answer.with_entries(Some(entries)),
            Err(refusal) => {
                let (error, message) = refused(&refusal);
                answer.with_error_code(error).with_error_message(message).with_entries(None)
            }
        }
    }
}

fn describe(
    call: &Call,
    request: &DescribeClientQuotasRequest,
) -> Result<Vec<described::EntryData>, Refusal> {
    let granted = call.authorize_cluster(Operation::DescribeConfigs)?;
    let (filter, cluster) = (filter(request)?, call.cluster());
    let selected = cluster.quotas(granted).iter().filter(|(entity, _)| filter.selects(entity));
    Ok(selected.map(|(entity, rates)| entry(entity, rates)).collect())
}

fn filter(request: &DescribeClientQuotasRequest) -> Result<EntityFilter, Refusal> {
    let mut filter = EntityFilter { is_strict: request.strict, ..EntityFilter::default() };
    for component in &request.components {
        let code = match component.entity_type.is_empty() {
            true => ErrorCode::InvalidRequest,
            false => ErrorCode::UnsupportedVersion,
        };
        let of =
            EntityType::from_name(&component.entity_type).map_err(|why| Refusal::new(code, why))?;
        let name = match (component.match_type, component._match.as_deref()) {
            (MATCH_EXACT, Some(name)) if of == EntityType::Ip => {
                Some(address(name).unwrap_or_else(|_| Name::new(Some(name))))
            }
            (MATCH_EXACT, name @ Some(_)) | (MATCH_DEFAULT, name @ None) => Some(Name::new(name)),
            (MATCH_ANY, None) => None,
            _ => return Err(invalid("Expected match type 0 with a name, or 1 or 2 without one")),
        };
        if filter.parts.insert(of, name).is_some() {
            return Err(invalid(format!("The filter has the type {} twice", of.name())));
        }
    }
    match filter.parts.contains_key(&EntityType::Ip) && filter.parts.len() > 1 {
        true => Err(invalid("A filter for an ip cannot have a user or client-id")),
        false => Ok(filter),
    }
}

fn entry(entity: &Entity, rates: &Rates) -> described::EntryData {
    let parts = entity.parts().map(|(of, name)| {
        described::EntityData::default()
            .with_entity_type(string(of.name()))
            .with_entity_name(name.text().map(string))
    });
    let values = rates.iter().map(|(kind, rate)| {
        described::ValueData::default().with_key(string(kind.name())).with_value(rate.get())
    });
    described::EntryData::default().with_entity(parts.collect()).with_values(values.collect())
}

impl Api for AlterClientQuotasRequest {
    const SERVED: Versions = 0..=1;
    const FOR_CONTROLLER: bool = true;

    async fn answer(self, call: &Call) -> AlterClientQuotasResponse {
        let results = alter(call, &self).await;
        let results = results.unwrap_or_else(|refusal| vec![Err(refusal); self.entries.len()]);
        let entries = self.entries.into_iter().zip(results).map(|(mut entry, result)| {
            // Kafka's order, which the tests of some clients expect.
            entry.entity.indirect_sort_by(|one, other| one.entity_type.cmp(&other.entity_type));
            let parts = entry.entity.into_iter().map(|part| {
                altered::EntityData::default()
                    .with_entity_type(part.entity_type)
                    .with_entity_name(part.entity_name)
            });
            let (error, message) = outcome(&result);
            let answer = altered::EntryData::default().with_entity(parts.collect());
            answer.with_error_code(error).with_error_message(message)
        });
        AlterClientQuotasResponse::default().with_entries(entries.collect())
    }
}

/// The result of each entry.
async fn alter(
    call: &Call,
    request: &AlterClientQuotasRequest,
) -> Result<Vec<Result<(), Refusal>>, Refusal> {
    let granted = call.authorize_cluster(Operation::AlterConfigs)?;
    let mut changes = Vec::new();
    let read = request.entries.iter().map(|entry| change(entry).map(|it| changes.push(it)));
    let read: Vec<_> = read.collect();
    let decided = call.alter_quotas(granted.with(changes), request.validate_only).await?;
    let mut decided = decided.into_iter();
    let mut next = || decided.next().unwrap_or_else(|| Err(no_result()));
    Ok(read.into_iter().map(|read| read.and_then(|()| next())).collect())
}

fn change(entry: &asked::EntryData) -> Result<QuotaChange, Refusal> {
    let parts = entry.entity.iter().map(|it| (&*it.entity_type, it.entity_name.as_deref()));
    let mut entity = Entity::of(parts).map_err(invalid)?;
    if let Some(Name::Exact(text)) = &entity.ip {
        entity.ip = Some(address(text)?);
    }
    // An unknown quota is removed already.
    let ops = entry.ops.iter().filter(|op| !op.remove || QuotaKind::from_name(&op.key).is_ok());
    let rates = ops.map(|op| {
        let kind = QuotaKind::from_name(&op.key).map_err(invalid)?;
        Ok((kind, (!op.remove).then(|| Rate::new(op.value))))
    });
    Ok(QuotaChange { entity, rates: rates.collect::<Result<_, Refusal>>()? })
}

/// A47: an address has several notations, and the metadata has one of them.
fn address(text: &str) -> Result<Name, Refusal> {
    let refusal = || invalid(format!("'{text}' is not an IP address; host names are not resolved"));
    stored_address(text).map(Name::Exact).ok_or_else(refusal)
}
