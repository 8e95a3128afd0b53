//! The sending half of a connection: sends the responses in the order of their requests.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::rc::Rc;
use std::time::Duration;

use bytes::Buf;
use futures_util::FutureExt;
use futures_util::stream::{FuturesOrdered, StreamExt};
use kraft_base::limits::memory::Memory;
use kraft_base::limits::{CLIENT_PACE_TIME, ENCRYPTED_TURN, RESPONSE_COALESCE};
use kraft_base::partitions::{FileRanges, Waits};
use tokio::io::AsyncWrite;
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use tokio::time::{Instant, sleep, sleep_until};

use super::answer::{Answer, AnswerError, AnswerFrame, Held};
use super::handler::Pending;
use super::pace::Pace;
use super::socket::{Socket, next_turn};

#[cfg(test)]
mod tests;

/// The pieces of one write.
const SLICES: usize = 64;

/// Why responses could not be sent.
#[derive(Debug, thiserror::Error)]
pub enum SendError {
    #[error(transparent)]
    Answer(#[from] AnswerError),
    #[error("the response could not be sent")]
    Write(#[source] io::Error),
    #[error("the client did not receive its response in time")]
    Timeout,
}

pub(crate) struct Answers<'a, S> {
    socket: &'a Socket<S>,
    handlers: Handlers,
    memory: Memory,
    waits: Rc<Waits>,
    /// How long a client may receive nothing.
    patience: Duration,
}

impl<'a, S: AsyncWrite + Unpin> Answers<'a, S> {
    pub(crate) fn new(
        socket: &'a Socket<S>,
        queue: mpsc::Receiver<Pending>,
        memory: Memory,
        waits: Rc<Waits>,
        patience: Duration,
    ) -> Self {
        let (running, finished) = (FuturesOrdered::new(), VecDeque::new());
        let handlers = Handlers { queue, is_open: true, running, finished };
        Answers { socket, handlers, memory, waits, patience }
    }

    /// Sends responses until there are no more requests.
    pub(crate) async fn run(mut self) -> Result<(), SendError> {
        let mut outgoing = Outgoing::default();
        // One timer for many responses, because setting it costs more than most responses.
        let look = sleep(CLIENT_PACE_TIME);
        tokio::pin!(look);
        while !self.handlers.are_over() {
            outgoing.fill(&mut self.handlers.finished)?;
            if outgoing.has_remaining() {
                self.send(&mut outgoing).await?;
                continue;
            }
            tokio::select! {
                biased;
                // The last response may have been an empty one (acks=0).
                () = self.handlers.go_on(), if !self.handlers.are_over() => {}
                () = &mut look, if self.handlers.are_several() => {
                    // The responses behind a waiting one hold memory that other clients may need.
                    if self.memory.is_short() {
                        self.waits.end_for_memory();
                    }
                    look.as_mut().reset(Instant::now() + CLIENT_PACE_TIME);
                }
                else => {}
            }
        }
        Ok(())
    }

    /// Handlers continue while the client reads slowly. Otherwise a handler that holds a lock or memory would delay
    /// other connections.
    async fn send(&mut self, outgoing: &mut Outgoing) -> Result<(), SendError> {
        let mut pace = Pace::begin(self.patience, Instant::now());
        let mut bytes_of_turn = 0;
        loop {
            if self.socket.is_encrypted
                && bytes_of_turn >= ENCRYPTED_TURN
                && outgoing.has_remaining()
            {
                let began = Instant::now();
                self.wait_for_turn().await;
                pace.excuse(began.elapsed());
                bytes_of_turn = 0;
            }
            let written = tokio::select! {
                biased;
                written = write_or_flush(self.socket, outgoing) => {
                    let Some(written) = written.map_err(SendError::Write)? else { return Ok(()) };
                    written
                }
                () = self.handlers.go_on() => {
                    outgoing.fill(&mut self.handlers.finished)?;
                    continue;
                }
                () = sleep_until(pace.due()) => 0,
            };
            let now = Instant::now();
            if written > 0 {
                pace.moved(written, now);
                bytes_of_turn += written;
            }
            let is_written = written > 0 && !outgoing.has_remaining();
            if !is_written && !pace.is_kept(now, || self.memory.is_short()) {
                return Err(SendError::Timeout);
            }
        }
    }

    async fn wait_for_turn(&mut self) {
        let turn = next_turn();
        tokio::pin!(turn);
        loop {
            tokio::select! {
                biased;
                // In this loop a yield would end as soon as a handler goes on.
                permit = &mut turn => return permit.yield_and_release().await,
                () = self.handlers.go_on() => {}
            }
        }
    }
}

/// Returns the number of written bytes, or `None` when all are flushed. TLS has a buffer of its own, so a flush can wait
/// for the client, too. Cancel safe.
async fn write_or_flush(
    socket: &Socket<impl AsyncWrite + Unpin>,
    outgoing: &mut Outgoing,
) -> io::Result<Option<usize>> {
    if !outgoing.has_remaining() {
        return poll_fn(|cx| socket.poll_flush(cx)).await.map(|()| None);
    }
    let written = poll_fn(|cx| {
        if let Some(range) = outgoing.answers.front().and_then(|(frame, ..)| frame.next_range()) {
            return socket.poll_send(cx, &range);
        }
        let mut slices = [IoSlice::new(&[]); SLICES];
        let filled = outgoing.chunks_vectored(&mut slices);
        match slices[..filled].iter().position(|slice| FileRanges::is_stand_in(slice)) {
            Some(stand_in) => socket.poll_write_prefix(cx, &slices[..stand_in]),
            None => socket.poll_write(cx, &slices[..filled]),
        }
    });
    let written = written.await?;
    outgoing.advance(written);
    match written {
        0 => Err(io::ErrorKind::WriteZero.into()),
        written => Ok(Some(written)),
    }
}

/// The connection's handlers, in the order of their requests.
struct Handlers {
    queue: mpsc::Receiver<Pending>,
    /// More requests may follow.
    is_open: bool,
    running: FuturesOrdered<Pending>,
    /// The responses to send. Each holds its slot, which limits their number.
    finished: VecDeque<(Answer, OwnedSemaphorePermit)>,
}

impl Handlers {
    fn are_over(&self) -> bool {
        !self.is_open && self.running.is_empty() && self.finished.is_empty()
    }

    /// A handler that has finished may have to wait for an earlier one.
    fn are_several(&self) -> bool {
        self.running.len() > 1
    }

    /// Waits until another handler has started or finished, forever if there is none. Cancel safe.
    async fn go_on(&mut self) {
        tokio::select! {
            biased;
            Some(answer) = self.running.next(), if !self.running.is_empty() => {
                self.finished.push_back(answer);
                // All others that have finished are sent with it.
                while let Some(Some(answer)) = self.running.next().now_or_never() {
                    self.finished.push_back(answer);
                }
            }
            next = self.queue.recv(), if self.is_open => match next {
                Some(pending) => self.running.push_back(pending),
                None => self.is_open = false,
            },
            else => std::future::pending().await,
        }
    }
}

/// Responses that are being sent. Each returns its memory when it is sent.
#[derive(Default)]
struct Outgoing {
    answers: VecDeque<(AnswerFrame, Held, OwnedSemaphorePermit)>,
    bytes: usize,
}

impl Outgoing {
    /// Takes finished responses until there are enough bytes for one write.
    fn fill(
        &mut self,
        finished: &mut VecDeque<(Answer, OwnedSemaphorePermit)>,
    ) -> Result<(), SendError> {
        while self.bytes < RESPONSE_COALESCE
            && let Some((Answer { frame, held }, slot)) = finished.pop_front()
        {
            let frame = frame?;
            if frame.has_remaining() {
                self.bytes += frame.remaining();
                self.answers.push_back((frame, held, slot));
            }
        }
        Ok(())
    }
}

impl Buf for Outgoing {
    fn remaining(&self) -> usize {
        self.bytes
    }

    fn chunk(&self) -> &[u8] {
        self.answers.front().map_or(&[], |(frame, ..)| frame.chunk())
    }

    fn advance(&mut self, mut count: usize) {
        self.bytes -= count;
        while let Some((frame, ..)) = self.answers.front_mut() {
            let left = frame.remaining();
            if count < left {
                return frame.advance(count);
            }
            count -= left;
            self.answers.pop_front();
        }
    }

    fn chunks_vectored<'a>(&'a self, slices: &mut [IoSlice<'a>]) -> usize {
        let mut filled = 0;
        for (frame, ..) in &self.answers {
            if filled == slices.len() {
                break;
            }
            filled += frame.chunks_vectored(&mut slices[filled..]);
        }
        filled
    }
}
