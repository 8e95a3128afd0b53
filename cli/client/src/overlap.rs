//! Runs several calls at once in one task.

use std::pin::Pin;
use std::task::Poll;

/// Runs all calls at once, and returns their results in order.
pub(crate) async fn together<F: Future>(calls: Vec<F>) -> Vec<F::Output> {
    let mut calls = Vec::from_iter(calls.into_iter().map(|call| (Box::pin(call), None)));
    std::future::poll_fn(|context| {
        let mut progress = Poll::Ready(());
        for (call, result) in calls.iter_mut().filter(|(_, result)| result.is_none()) {
            match call.as_mut().poll(context) {
                Poll::Ready(output) => *result = Some(output),
                Poll::Pending => progress = Poll::Pending,
            }
        }
        progress
    })
    .await;
    calls.into_iter().filter_map(|(_, result)| result).collect()
}

/// Runs all calls until one ends. It removes that one, and returns its result.
pub(crate) async fn take_first<F: Future>(calls: &mut Vec<Pin<Box<F>>>) -> F::Output {
    std::future::poll_fn(|context| {
        for (index, call) in calls.iter_mut().enumerate() {
            if let Poll::Ready(output) = call.as_mut().poll(context) {
                drop(calls.remove(index));
                return Poll::Ready(output);
            }
        }
        Poll::Pending
    })
    .await
}
