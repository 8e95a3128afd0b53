//! Creating and deleting ACLs (A41), and the permissions of a request when the controller decides about it (A46).

use std::collections::BTreeSet;

use crate::access::{Acl, AclFilter, CLUSTER, FilterIndex, ResourceType};
use crate::limits::{Limit, MAX_ACLS_BYTES, MAX_DELETED_ACLS_BYTES};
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
            check_room(records.len() + 1, self.rules)?;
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
        let index = FilterIndex::new(filters);
        let (mut deleted, mut response_bytes) = (Vec::new(), 0_usize);
        for (on, entry) in image.acls.entries() {
            let mut times = 0;
            index.selecting(on, entry, &mut |run| times += run.len());
            if times > 0 {
                deleted.push((on, entry));
                response_bytes =
                    response_bytes.saturating_add(entry.bytes(on).saturating_mul(times));
            }
        }
        if let Err(refusal) = check_deletion(deleted.len(), response_bytes, self.rules) {
            return ControllerResult::none(Response::DeleteAcls(Err(refusal)));
        }
        let (mut records, mut selected) = (Vec::new(), vec![Vec::new(); filters.len()]);
        for (on, entry) in deleted {
            let acl = Acl { on: on.clone(), entry: entry.clone() };
            index.selecting(on, entry, &mut |run| {
                run.iter().for_each(|filter| selected[filter.position].push(acl.clone()));
            });
            records.push(Record::RemoveAccessControlEntry(acl));
        }
        ControllerResult { records, response: Response::DeleteAcls(Ok(selected)) }
    }
}

fn check_deletion(acls: usize, response_bytes: usize, rules: impl Rules) -> Result<(), Refusal> {
    let fault = if Limit::RecordsPerBatch.is_exceeded(acls, rules) {
        let most = Limit::RecordsPerBatch.value(rules);
        format!("The filters select {acls} ACLs, and one request can delete {most}.")
    } else if response_bytes > MAX_DELETED_ACLS_BYTES {
        format!(
            "Several filters select the same ACLs, and the response would repeat them in more than \
             {MAX_DELETED_ACLS_BYTES} bytes. Nothing was deleted: send fewer filters."
        )
    } else {
        return Ok(());
    };
    Err(Refusal::new(ErrorCode::InvalidRequest, fault))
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
