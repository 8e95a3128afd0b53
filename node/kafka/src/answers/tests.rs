use std::cell::Cell;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::BytesMut;
use tokio::sync::Semaphore;
use tokio::task::{LocalSet, yield_now};

use super::*;

const CONNECTIONS: usize = 8;
const RESPONSE_BYTES: usize = 8 * ENCRYPTED_TURN;

/// A socket that is never full, and counts the bytes.
struct Counting(Rc<Cell<usize>>);

impl AsyncWrite for Counting {
    fn poll_write(
        self: Pin<&mut Self>,
        _: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.0.update(|count| count + bytes.len());
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

async fn send_a_large_response(stream: Counting, is_encrypted: bool) {
    let socket = Socket::new(stream, |_, _, _| Poll::Ready(Ok(None)), is_encrypted);
    let slot = Arc::new(Semaphore::new(1)).try_acquire_owned().expect("it is free");
    let frame = Ok(AnswerFrame::Plain(BytesMut::zeroed(RESPONSE_BYTES)));
    let (handlers, queue) = mpsc::channel::<Pending>(1);
    let handler = Box::pin(async { (Answer { frame, held: Held::default() }, slot) });
    assert!(handlers.try_send(handler).is_ok());
    drop(handlers);
    let answers =
        Answers::new(&socket, queue, Memory::default(), Rc::default(), Duration::from_secs(60));
    answers.run().await.expect("the socket takes everything");
}

/// The bytes that all connections send between each two steps of another task on their thread.
async fn bytes_between_steps(is_encrypted: bool) -> Vec<usize> {
    let (tasks, sent) = (LocalSet::new(), Rc::new(Cell::new(0)));
    for _ in 0..CONNECTIONS {
        tasks.spawn_local(send_a_large_response(Counting(Rc::clone(&sent)), is_encrypted));
    }
    let other_task = async move {
        let mut steps = vec![sent.take()];
        while steps.iter().sum::<usize>() < CONNECTIONS * RESPONSE_BYTES {
            yield_now().await;
            steps.push(sent.take());
        }
        steps
    };
    tasks.run_until(tasks.spawn_local(other_task)).await.expect("it does not panic")
}

#[tokio::test]
async fn connections_that_encrypt_take_turns_with_the_other_tasks() {
    let steps = bytes_between_steps(true).await;
    assert_eq!(steps[0], CONNECTIONS * ENCRYPTED_TURN, "first turns need no permit: {steps:?}");
    assert!(steps[1..].iter().all(|bytes| *bytes <= 2 * ENCRYPTED_TURN), "{steps:?}");
}

#[tokio::test]
async fn plain_connections_never_wait_for_a_turn() {
    assert_eq!(bytes_between_steps(false).await, [CONNECTIONS * RESPONSE_BYTES]);
}
