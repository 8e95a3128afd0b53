//! Creating and deleting ACLs (A41), and the permissions of a request when the controller decides about it (A46).

use std::collections::BTreeSet;

use crate::access::{Acl, AclFilter, CLUSTER, ResourceType};
use crate::collect::CollectByInsert;
use crate::limits::{MAX_ACLS_BYTES, MAX_RECORDS_PER_BATCH};
use crate::metadata::{Image, Record, Refusal, Response};
use crate::{ErrorCode, Rules};

use super::scope::{ControllerResult, DecisionContext};
use super::topics::check_room;

impl<R: Rules> DecisionContext<R> {
    /// An ACL that exists already is a success.
    pub fn create_acls(&self, image: &Image, acls: &[Acl]) -> ControllerResult {
        let mut new = BTreeSet::new();
        let (mut records, mut bytes) = (Vec::new(), image.acls.bytes());
        let mut create = |acl: &Acl| {
            check(acl)?;
            if image.acls.contains(acl) || new.contains(acl) {
                return Ok(());
            }
            check_room(&records, 1, MAX_RECORDS_PER_BATCH)?;
            bytes += acl.bytes();
            if bytes > MAX_ACLS_BYTES {
                let message =
                    "The cluster has no room for more ACLs. One with a prefix can replace many.";
                return Err(Refusal::new(ErrorCode::PolicyViolation, message));
            }
            new.insert(acl.clone());
            records.push(Record::AccessControlEntry(acl.clone()));
            Ok(())
        };
        let results = acls.iter().map(&mut create).collect();
        ControllerResult { records, response: Response::CreateAcls(results) }
    }

    /// All filters select from the same ACLs, so several can have the same one in their result.
    pub fn delete_acls(&self, image: &Image, filters: &[AclFilter]) -> ControllerResult {
        let select = |filter: &AclFilter| -> Vec<Acl> {
            image.acls.iter().filter(|acl| filter.selects(acl)).collect()
        };
        let selected: Vec<Vec<Acl>> = filters.iter().map(select).collect();
        let deleted: BTreeSet<&Acl> = selected.iter().flatten().collect_by_insert();
        if deleted.len() > MAX_RECORDS_PER_BATCH {
            let message = format!(
                "The filters select {} ACLs, and one request can delete {MAX_RECORDS_PER_BATCH}.",
                deleted.len()
            );
            let refusal = Refusal::new(ErrorCode::InvalidRequest, message);
            return ControllerResult::none(Response::DeleteAcls(Err(refusal)));
        }
        let records = deleted.into_iter().cloned().map(Record::RemoveAccessControlEntry).collect();
        ControllerResult { records, response: Response::DeleteAcls(Ok(selected)) }
    }
}

fn check(acl: &Acl) -> Result<(), Refusal> {
    let on = &acl.on;
    let fault = if on.name.is_empty() {
        "Resource name should not be empty".to_owned()
    } else if on.resource == ResourceType::Cluster && on.name != CLUSTER {
        format!("The only valid name for the CLUSTER resource is {CLUSTER}")
    } else {
        return Ok(());
    };
    Err(Refusal::new(ErrorCode::InvalidRequest, fault))
}
