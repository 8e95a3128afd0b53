//! The lines of a request in the audit log.

use std::fmt;
use std::hash::BuildHasher;

use kraft_base::audit::{Details, Event, Subject};
use kraft_model::ErrorCode;
use kraft_model::metadata::{Request, UserChange};

use super::{Call, Context, Origin};
use crate::access::{Auditor, Decision, Operation};

impl Origin {
    pub(crate) fn subject(&self) -> Subject<'_> {
        Subject { principal: &self.principal, address: self.address, listener: &self.listener }
    }
}

impl Context {
    pub(crate) fn is_audited(&self) -> bool {
        self.is_audited
    }
}

impl Auditor for Call {
    fn decided(&self, decision: Decision<'_>) {
        use Operation::{Alter, AlterConfigs, ClusterAction, Create, Delete};
        let event = match decision.operation {
            _ if !decision.is_allowed => Event::Denied,
            // Not DeleteRecords, which a client can repeat without an effect.
            Delete if self.api == "DeleteTopics" => Event::AllowedDeletion,
            Create | Delete | Alter | AlterConfigs | ClusterAction => Event::Allowed,
            _ => Event::Accessed,
        };
        if self.context.backend.audit().wants(event) && self.is_new(decision) {
            let (kind, name) = decision.resource.named();
            self.audit(event, || {
                vec![
                    ("operation", decision.operation.name().into()),
                    ("resource_type", kind.name().into()),
                    ("resource", name.into()),
                    ("rule", self.rule(decision).into()),
                ]
            });
        }
    }
}

impl Call {
    /// Adds the details of a request that concerns security. They are written before the controller gets the
    /// request: a client could otherwise avoid them by closing its connection.
    pub(super) fn audit_changes(&self, request: &Request) {
        let add = |change: fmt::Arguments<'_>| {
            self.audit(Event::Change, || vec![("change", change.to_string().into())]);
        };
        match request {
            Request::CreateAcls { acls } => {
                acls.iter().for_each(|acl| add(format_args!("create ACL: {acl}")))
            }
            Request::DeleteAcls { filters } => {
                filters.iter().for_each(|filter| add(format_args!("delete ACLs: {filter}")))
            }
            Request::AlterQuotas { changes, validate_only: false } => {
                changes.iter().for_each(|change| add(format_args!("set quotas of {change}")))
            }
            Request::AlterUsers(asked) => {
                for UserChange { user, mechanism, credential } in &asked.changes {
                    let verb = if credential.is_some() { "set" } else { "remove" };
                    add(format_args!("{verb} the {mechanism} password of {user}"));
                }
            }
            _ => {}
        }
    }

    /// The controller has denied a request that this broker had allowed (A46).
    pub(super) fn audit_late_denial(&self, error: ErrorCode) {
        self.audit(Event::Denied, || {
            vec![("rule", format!("the controller: {}", error.name()).into())]
        });
    }

    fn audit(&self, event: Event, details: impl FnOnce() -> Details) {
        self.context.backend.audit().record(event, self.context.origin.subject(), || {
            let request = [("client_id", self.client_id().into()), ("api", self.api.into())];
            request.into_iter().chain(details()).collect()
        });
    }

    fn is_new(&self, decision: Decision<'_>) -> bool {
        let mut audited = self.audited.borrow_mut();
        let audited = audited.get_or_insert_default();
        audited.insert(audited.hasher().hash_one(decision))
    }

    /// Looks the reason up again, so that decisions without a line need none.
    fn rule(&self, decision: Decision<'_>) -> String {
        let Some(policy) = &self.config().access else { return "no authorizer".to_owned() };
        let (image, (kind, name)) = (self.context.backend.image(), decision.by.named());
        match image.acls.decide(policy, &self.context.client, decision.operation, kind, name) {
            verdict if verdict.is_allowed() == decision.is_allowed => verdict.to_string(),
            _ => "ACLs that have just changed".to_owned(),
        }
    }
}
