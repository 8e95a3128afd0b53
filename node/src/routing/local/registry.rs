//! What a local cluster adds to the schema registry: ordered errors, events for the report, and its one address.

use kraft_base::faults::{Faults, FaultyApi};
use kraft_base::registry::ApiResponse;
use kraft_base::tap::{Event, Sender, TapKind};
use kraft_broker::shard::Partitions;
use kraft_registry::api::{Call, Endpoint, Error};

/// Who the report names for a refused registration. HTTP has no client id.
const CLIENT: &str = "a client of the schema registry";

#[derive(Clone)]
pub(crate) struct LocalRegistry(Faults);

impl LocalRegistry {
    pub(crate) fn of(partitions: &Partitions) -> LocalRegistry {
        LocalRegistry(partitions.faults().clone())
    }

    pub(crate) async fn pass(
        &self,
        call: &Call,
        execute: impl Future<Output = ApiResponse>,
    ) -> ApiResponse {
        let (api, name) = match &call.endpoint {
            Endpoint::Register { subject } => (FaultyApi::RegisterSchema, subject.clone()),
            Endpoint::LookUp { subject } | Endpoint::SubjectVersion { subject, .. } => {
                (FaultyApi::FetchSchema, subject.clone())
            }
            Endpoint::SchemaById { id, .. } => (FaultyApi::FetchSchema, id.to_string()),
            _ => return execute.await,
        };
        let names = [&name, call.parameter("subject").unwrap_or(&name)];
        let ordered =
            |is_executed| self.0.registry_error(api, &names, is_executed).map(Error::injected);
        if let Some(error) = ordered(false) {
            return error.into();
        }
        let response = execute.await;
        if let Some(tap) = self.0.tap(TapKind::Conduct)
            && api == FaultyApi::RegisterSchema
            && matches!(response.status, 409 | 422)
        {
            let error: serde_json::Value =
                serde_json::from_slice(&response.body).unwrap_or_default();
            let why = error["message"].as_str().unwrap_or_default().chars().take(500).collect();
            tap.note(
                Sender { connection: 0, client: CLIENT },
                &Event::SchemaRefused { subject: name.clone(), why },
            );
        }
        ordered(true).map_or(response, Error::into)
    }

    /// All brokers accept from one socket. One that is cut off leaves its connections to the others.
    pub(crate) async fn while_reachable(&self, accept: impl AsyncFn()) {
        loop {
            self.0.until_isolated(false).await;
            tokio::select! {
                () = accept() => return,
                () = self.0.until_isolated(true) => {}
            }
        }
    }
}
