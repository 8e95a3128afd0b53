//! Setting and removing quotas (KIP-546).

use crate::limits::Limit;
use crate::metadata::{Image, Record, Refusal, Response};
use crate::quota::{QuotaChange, QuotaKind};
use crate::{ErrorCode, Rules};

use super::scope::{ControllerResult, DecisionContext};
use super::topics::{check_room, repeated};

impl<R: Rules> DecisionContext<R> {
    /// All changes of an entity are made, or none. A quota that has its value already needs no record.
    pub fn alter_quotas(
        &self,
        image: &Image,
        changes: &[QuotaChange],
        validate_only: bool,
    ) -> ControllerResult {
        let twice = repeated(changes.iter().map(|change| &change.entity));
        let (mut records, mut entities) = (Vec::new(), image.quotas.len());
        let alter = |change: &QuotaChange| {
            let QuotaChange { entity, rates } = change;
            let invalid = |why| Refusal::new(ErrorCode::InvalidRequest, why);
            check(change).map_err(invalid)?;
            if twice.contains(entity) {
                return Err(invalid("The request names this entity twice".to_owned()));
            }
            check_room(records.len() + rates.len(), self.rules)?;
            if !image.quotas.contains(entity) && rates.iter().any(|(_, rate)| rate.is_some()) {
                if Limit::QuotaEntities.is_exceeded(entities + 1, self.rules) {
                    let message =
                        "The cluster has no room for more quotas. A default can replace many.";
                    return Err(Refusal::new(ErrorCode::PolicyViolation, message));
                }
                entities += 1;
            }
            for &(kind, rate) in rates {
                if image.quotas.get(entity, kind) != rate {
                    records.push(Record::ClientQuota { entity: entity.clone(), kind, rate });
                }
            }
            Ok(())
        };
        let response = Response::AlterQuotas(changes.iter().map(alter).collect());
        match validate_only {
            true => ControllerResult::none(response),
            false => ControllerResult { records, response },
        }
    }
}

fn check(QuotaChange { entity, rates }: &QuotaChange) -> Result<(), String> {
    entity.check()?;
    if let Some(kind) = repeated(rates.iter().map(|(kind, _)| *kind)).first() {
        return Err(format!("Duplicate quota key {}", kind.name()));
    }
    for &(kind, rate) in rates {
        let Some(rate) = rate else { continue };
        match (kind == QuotaKind::Connection, entity.ip.is_some()) {
            (true, false) => return Err(format!("Only an ip can have {}", kind.name())),
            (false, true) => {
                return Err(format!("Only a user or client-id can have {}", kind.name()));
            }
            _ => kind.check(rate)?,
        }
    }
    Ok(())
}
