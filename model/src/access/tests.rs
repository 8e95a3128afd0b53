//! `tests/interop/acls.py` compares the decisions with Apache Kafka's in thousands of random cases.

use super::*;

fn acls(list: &[(PatternType, &str, Operation, Permission)]) -> Acls {
    let mut acls = Acls::default();
    for &(pattern, name, operation, permission) in list {
        acls.insert(acl(pattern, name, operation, permission));
    }
    acls
}

fn acl(pattern: PatternType, name: &str, operation: Operation, permission: Permission) -> Acl {
    let on = Pattern { resource: ResourceType::Topic, pattern, name: name.to_owned() };
    let (principal, host) = (Principal::user("ann"), ANY.to_owned());
    Acl { on, entry: Entry { principal, host, operation, permission } }
}

fn ann() -> Client {
    Client { principal: Principal::user("ann"), host: "10.0.0.1".to_owned() }
}

fn allowed(acls: &Acls, operation: Operation, name: &str) -> bool {
    acls.allow(&AccessPolicy::default(), &ann(), operation, ResourceType::Topic, name)
}

#[test]
fn a_denial_wins_and_who_may_change_may_also_describe() {
    use Operation::{Describe, Read, Write};
    use PatternType::{Literal, Prefixed};
    use Permission::{Allow, Deny};
    let acls = acls(&[
        (Prefixed, "or", Write, Allow),
        (Literal, "orders", Write, Deny),
        (Literal, ANY, Read, Deny),
    ]);
    assert!(allowed(&acls, Write, "orchids") && allowed(&acls, Describe, "orchids"));
    assert!(!allowed(&acls, Write, "orders"), "denied by its name");
    assert!(allowed(&acls, Describe, "orders"), "a denial of WRITE is none of DESCRIBE");
    assert!(!allowed(&acls, Read, "orchids") && !allowed(&acls, Write, "o"));
}

#[test]
fn super_users_and_resources_without_acls_depend_on_the_configuration() {
    let acls = acls(&[(PatternType::Literal, "orders", Operation::Read, Permission::Deny)]);
    let ask = |policy: &AccessPolicy, name| {
        acls.allow(policy, &ann(), Operation::Read, ResourceType::Topic, name)
    };
    let open = AccessPolicy { allow_without_acl: true, ..AccessPolicy::default() };
    assert_eq!((ask(&open, "orders"), ask(&open, "other")), (false, true));
    let ruled = AccessPolicy { super_users: vec![Principal::user("ann")], ..Default::default() };
    assert!(ask(&ruled, "orders"));
}

#[test]
fn a_producer_needs_one_topic_to_which_it_may_write() {
    use PatternType::{Literal, Prefixed};
    use Permission::{Allow, Deny};
    let any = |list: &[(PatternType, &str, Operation, Permission)]| {
        let policy = AccessPolicy::default();
        acls(list).allow_any(&policy, &ann(), Operation::Write, ResourceType::Topic)
    };
    let allow = (Prefixed, "or", Operation::Write, Allow);
    assert!(!any(&[]) && any(&[allow]));
    assert!(any(&[allow, (Literal, "orders", Operation::Write, Deny)]), "others are left");
    assert!(!any(&[allow, (Prefixed, "o", Operation::Write, Deny)]));
    assert!(!any(&[allow, (Literal, ANY, Operation::All, Deny)]));
}

#[test]
fn acls_that_are_removed_leave_nothing_behind() {
    let list = [
        (PatternType::Prefixed, "or", Operation::Read, Permission::Allow),
        (PatternType::Prefixed, "or", Operation::Write, Permission::Allow),
        (PatternType::Prefixed, "in", Operation::Write, Permission::Deny),
    ];
    let mut all = acls(&list);
    for (pattern, name, operation, permission) in list {
        all.remove(&acl(pattern, name, operation, permission));
    }
    assert_eq!(all, Acls::default());
}

#[test]
fn an_address_is_stored_in_one_notation_and_a_name_in_none() {
    assert_eq!(stored_host("0:0:0:0:0:0:0:1").as_deref(), Some("::1"));
    assert_eq!(stored_host("::ffff:10.0.0.1").as_deref(), Some("10.0.0.1"));
    assert_eq!(stored_host(ANY).as_deref(), Some(ANY));
    assert_eq!([ANY, "localhost", "10.0.0.0/8"].map(stored_address), [None, None, None]);
}
