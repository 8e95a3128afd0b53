//! The permissions of clients beside the ACLs, and the audit log.

use kraft_base::audit::AuditConfig;
use kraft_model::access::{AccessPolicy, Principal};

use super::reader::Reader;

/// The only authorizer, by Kafka's name.
pub(super) const STANDARD: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

pub(super) fn read(reader: &mut Reader) -> Option<AccessPolicy> {
    const CLASS: &str = "authorizer.class.name";
    let class = reader.text(CLASS)?;
    if class != STANDARD {
        reader.conflict(CLASS, format!("kraft runs no Java classes: expected {STANDARD}"));
    }
    let allow_without_acl = reader.flag("allow.everyone.if.no.acl.found");
    Some(AccessPolicy { super_users: super_users(reader), allow_without_acl })
}

pub(super) fn audit(reader: &mut Reader) -> Option<AuditConfig> {
    const KEY: &str = "audit.log.dir";
    Some(AuditConfig {
        dir: reader.text(KEY).map(|dir| reader.directory_for_logs(KEY, &dir))?,
        all: reader.flag("audit.log.all"),
        segment_bytes: reader.count("audit.log.segment.bytes") as u64,
    })
}

/// Separated by semicolons, because the names of certificates contain commas.
fn super_users(reader: &mut Reader) -> Vec<Principal> {
    const KEY: &str = "super.users";
    let text = reader.text(KEY).unwrap_or_default();
    let names = text.split(';').map(str::trim).filter(|name| !name.is_empty());
    let mut users = Vec::new();
    for name in names {
        match Principal::try_from(name.to_owned()) {
            Ok(user) => users.push(user),
            Err(wrong) => reader.conflict(KEY, wrong.to_string()),
        }
    }
    users
}
