//! The way from a client's request to this broker's coordinators of any kind.

use std::any::{Any, TypeId};
use std::collections::HashMap;
use std::future::ready;
use std::sync::Arc;

use futures_util::future::LocalBoxFuture;
use kraft_model::coordinator::Service;
use kraft_model::shell::coordinator::Answer;
use kraft_model::{ErrorCode, TopicPartition};

use crate::limits::fair_queue::Requester;

/// This broker's coordinators of one service.
pub trait Coordinate<S: Service>: Send + Sync {
    /// Sends a request to the coordinator of a partition of the service's topic. Dropping the future cancels a request that
    /// waits for other clients.
    fn ask<'a>(
        &'a self,
        from: &'a Requester,
        partition: TopicPartition,
        request: S::Request,
    ) -> LocalBoxFuture<'a, Answer<S>>;
}

/// The coordinators of all kinds, by the types of their services.
#[derive(Clone, Default)]
pub struct CoordinatorRoutes(HashMap<TypeId, Arc<dyn Any + Send + Sync>>);

impl CoordinatorRoutes {
    pub fn add<S: Service + 'static>(&mut self, coordinators: impl Coordinate<S> + 'static) {
        let coordinators: Box<dyn Coordinate<S>> = Box::new(coordinators);
        self.0.insert(TypeId::of::<S>(), Arc::new(coordinators));
    }

    /// As [`Coordinate::ask`]. The error is COORDINATOR_NOT_AVAILABLE if the service was not added.
    pub fn ask<'a, S: Service + 'static>(
        &'a self,
        from: &'a Requester,
        partition: TopicPartition,
        request: S::Request,
    ) -> LocalBoxFuture<'a, Answer<S>> {
        let found = self.0.get(&TypeId::of::<S>());
        match found.and_then(|any| any.downcast_ref::<Box<dyn Coordinate<S>>>()) {
            Some(coordinators) => coordinators.ask(from, partition, request),
            None => Box::pin(ready(Err(ErrorCode::CoordinatorNotAvailable))),
        }
    }
}
