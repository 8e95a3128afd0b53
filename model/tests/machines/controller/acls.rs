//! A41, A46: creating and deleting ACLs, and requests whose permission was withdrawn.

use kraft_model::ErrorCode;
use kraft_model::access::{
    ANY, Acl, AclFilter, CLUSTER, Client, Entry, Operation, Pattern, PatternFilter, PatternType,
    Permission, Principal, ResourceType,
};
use kraft_model::metadata::{Image, OfClient, Request, Response, TopicRef};

use super::cluster::{Cluster, new_topic};

fn acl(resource: ResourceType, name: &str, operation: Operation, permission: Permission) -> Acl {
    let on = Pattern { resource, pattern: PatternType::Literal, name: name.to_owned() };
    let (principal, host) = (Principal::user("ann"), ANY.to_owned());
    Acl { on, entry: Entry { principal, host, operation, permission } }
}

fn every(pattern: PatternFilter) -> AclFilter {
    AclFilter {
        resource: None,
        pattern,
        name: None,
        principal: None,
        host: None,
        operation: None,
        permission: None,
    }
}

fn create(cluster: &mut Cluster, acls: &[Acl]) -> Vec<Result<(), ErrorCode>> {
    match cluster.ask(Request::CreateAcls { acls: acls.to_vec() }) {
        Response::CreateAcls(results) => {
            results.into_iter().map(|it| it.map_err(|refusal| refusal.code)).collect()
        }
        other => panic!("unexpected response {other:?}"),
    }
}

#[test]
fn an_acl_is_created_once_and_deleted_by_a_filter() {
    let mut cluster = Cluster::new();
    let read = acl(ResourceType::Topic, "orders", Operation::Read, Permission::Allow);
    let prefixed =
        Pattern { pattern: PatternType::Prefixed, name: "or".to_owned(), ..read.on.clone() };
    let write = Acl { on: prefixed, ..read.clone() };
    let end = cluster.end();
    assert_eq!(create(&mut cluster, &[read.clone(), read.clone(), write.clone()]), [Ok(()); 3]);
    assert_eq!(cluster.end(), end.plus(2));
    assert_eq!(create(&mut cluster, std::slice::from_ref(&read)), [Ok(())]);
    assert_eq!(cluster.end(), end.plus(2), "it exists already");
    let copy = Image::load(cluster.end(), &cluster.image().records()).expect("a valid snapshot");
    assert_eq!(copy.acls, cluster.image().acls);

    let name = Some("orders".to_owned());
    let filters = vec![
        AclFilter { name: name.clone(), ..every(PatternFilter::Any) },
        AclFilter { name, ..every(PatternFilter::Match) },
    ];
    let deleted = cluster.ask(Request::DeleteAcls { filters });
    assert_eq!(deleted, Response::DeleteAcls(Ok(vec![vec![read.clone()], vec![read, write]])));
    assert_eq!(cluster.image().acls, Default::default());
}

#[test]
fn an_acl_that_could_never_match_is_refused() {
    let mut cluster = Cluster::new();
    let good = acl(ResourceType::Topic, "orders", Operation::Read, Permission::Allow);
    let unnamed = acl(ResourceType::Topic, "", Operation::Read, Permission::Allow);
    let other = acl(ResourceType::Cluster, "mine", Operation::Read, Permission::Allow);
    let invalid = Err(ErrorCode::InvalidRequest);
    let results = create(&mut cluster, &[unnamed, other, good]);
    assert_eq!(results, [invalid, invalid, Ok(())]);
}

#[test]
fn the_controller_refuses_what_an_acl_has_denied_since_the_broker_looked() {
    let mut cluster = Cluster::with_topic(1);
    let client = Client { principal: Principal::user("ann"), host: "10.0.0.1".to_owned() };
    let asked = |request| {
        let client = client.clone();
        Request::OfClient(Box::new(OfClient { client, allow_without_acl: false, request }))
    };
    let delete = || Request::DeleteTopics { topics: vec![TopicRef::Name("topic".to_owned())] };
    let topic = Response::Denied(ErrorCode::TopicAuthorizationFailed);
    assert_eq!(cluster.ask(asked(delete())), topic, "nothing allows it");
    let of_cluster = acl(ResourceType::Cluster, CLUSTER, Operation::Alter, Permission::Allow);
    let all = acl(ResourceType::Topic, ANY, Operation::All, Permission::Allow);
    assert_eq!(create(&mut cluster, &[of_cluster, all.clone()]), [Ok(()); 2]);
    assert!(matches!(cluster.ask(asked(delete())), Response::DeleteTopics(_)));
    let deny = acl(ResourceType::Topic, "t", Operation::Create, Permission::Deny);
    let create_it = Request::CreateTopics { topics: vec![new_topic("t")], validate_only: false };
    assert!(matches!(
        cluster.ask(asked(Request::CreateAcls { acls: vec![deny] })),
        Response::CreateAcls(_)
    ));
    assert_eq!(cluster.ask(asked(create_it)), topic);
    let own = asked(Request::UnregisterBroker { broker: kraft_model::NodeId(1) });
    let nested = Response::Denied(ErrorCode::ClusterAuthorizationFailed);
    assert_eq!(cluster.ask(asked(own)), nested, "no client sends this");
}

#[test]
fn a_permission_on_the_cluster_allows_deleting_topics() {
    let mut cluster = Cluster::with_topic(1);
    let all = acl(ResourceType::Cluster, CLUSTER, Operation::All, Permission::Allow);
    assert_eq!(create(&mut cluster, &[all]), [Ok(())]);
    let client = Client { principal: Principal::user("ann"), host: "10.0.0.1".to_owned() };
    let topics = cluster.image().topics.keys().copied().map(TopicRef::Id).collect();
    let request = Request::DeleteTopics { topics };
    cluster.ask(Request::OfClient(Box::new(OfClient {
        client,
        allow_without_acl: false,
        request,
    })));
    assert!(cluster.image().topics.is_empty());
}
