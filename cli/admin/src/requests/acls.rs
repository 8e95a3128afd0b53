//! The ACLs of a cluster.

use kraft_client::Client;
use kraft_model::access::{Acl, AclFilter};
use serde::Serialize;

use kraft_output::{Context, Failure};

#[derive(Serialize)]
pub struct Row {
    pub permission: &'static str,
    pub principal: String,
    pub host: String,
    pub operation: &'static str,
    pub resource: &'static str,
    pub name: String,
    pub pattern: &'static str,
}

pub async fn list(client: &Client, filter: &AclFilter) -> Result<Vec<Row>, Failure> {
    let acls = client.acls(filter).await.doing(|| "cannot list the ACLs".to_owned())?;
    Ok(acls.iter().map(row).collect())
}

pub async fn add(client: &Client, acls: &[Acl]) -> Result<Vec<Row>, Failure> {
    client.create_acls(acls).await.doing(|| "cannot add the ACLs".to_owned())?;
    Ok(acls.iter().map(row).collect())
}

/// Returns the removed ACLs.
pub async fn remove(client: &Client, filter: &AclFilter) -> Result<Vec<Row>, Failure> {
    let acls = client.delete_acls(filter).await.doing(|| "cannot remove the ACLs".to_owned())?;
    Ok(acls.iter().map(row).collect())
}

fn row(Acl { on, entry }: &Acl) -> Row {
    Row {
        permission: entry.permission.name(),
        principal: entry.principal.to_string(),
        host: entry.host.clone(),
        operation: entry.operation.name(),
        resource: on.resource.name(),
        name: on.name.clone(),
        pattern: on.pattern.name(),
    }
}
