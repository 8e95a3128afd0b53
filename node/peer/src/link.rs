//! A link while it is up: sends and receives frames until one side closes it.

use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures_util::StreamExt;
use kraft_base::limits::LINK_QUEUE;
use kraft_base::timers::SUSPENSION;
use tokio::io::AsyncWriteExt;
use tokio::sync::mpsc;
use tokio::time::{Instant, Sleep, sleep};

use super::event::{Cause, LinkError, Timing};
use super::frame::{FrameError, Outgoing};
use super::handshake::{Stream, Wire};
use super::message::Message;
use super::trust::Trust;
use super::unsent::Unsent;
use super::wire;

/// Small frames are combined up to this size before they are written.
const COALESCED_BYTES: usize = 256 * 1024;

/// The sending end of a link, with limits for frames and bytes.
#[derive(Clone)]
pub(super) struct Queue {
    frames: mpsc::Sender<Outgoing>,
    bytes: Arc<AtomicUsize>,
    pub trust: Trust,
}

/// The receiving end of a [`Queue`].
pub(super) struct Queued {
    frames: mpsc::Receiver<Outgoing>,
    bytes: Arc<AtomicUsize>,
}

pub(super) fn queue(trust: Trust) -> (Queue, Queued) {
    let (sender, receiver) = mpsc::channel(LINK_QUEUE);
    let bytes = Arc::new(AtomicUsize::new(0));
    (Queue { frames: sender, bytes: bytes.clone(), trust }, Queued { frames: receiver, bytes })
}

impl Queue {
    pub(crate) fn weak(&self) -> WeakQueue {
        let (bytes, trust) = (self.bytes.clone(), self.trust.clone());
        WeakQueue { frames: self.frames.downgrade(), bytes, trust }
    }

    /// Never waits.
    pub(crate) fn push(&self, message: Message) -> Result<(), LinkError> {
        let frame = wire::frame(message)?;
        let length = frame.len();
        let queued = self.bytes.fetch_add(length, Ordering::Relaxed);
        // A single frame is always accepted: the log has batches that are larger than the limit for
        // an unknown node.
        if queued > 0 && queued + length > self.trust.queue() {
            self.bytes.fetch_sub(length, Ordering::Relaxed);
            return Err(LinkError::Full);
        }
        self.frames.try_send(frame).map_err(|error| {
            self.bytes.fetch_sub(length, Ordering::Relaxed);
            match error {
                mpsc::error::TrySendError::Full(_) => LinkError::Full,
                mpsc::error::TrySendError::Closed(_) => LinkError::Down,
            }
        })
    }
}

/// A [`Queue`] that does not keep its link open.
pub(super) struct WeakQueue {
    frames: mpsc::WeakSender<Outgoing>,
    bytes: Arc<AtomicUsize>,
    trust: Trust,
}

impl WeakQueue {
    fn upgrade(&self) -> Option<Queue> {
        let (bytes, trust) = (self.bytes.clone(), self.trust.clone());
        self.frames.upgrade().map(|frames| Queue { frames, bytes, trust })
    }
}

impl Queued {
    fn taken(&self, frame: Outgoing) -> Outgoing {
        self.bytes.fetch_sub(frame.len(), Ordering::Relaxed);
        frame
    }
}

/// Sends and receives frames until the link ends. `pongs` is a weak reference to the link's own
/// queue, so that dropping the queue elsewhere closes the link.
pub(super) async fn run<S: Stream, F: Future<Output = bool>>(
    wire: Wire<S>,
    queued: Queued,
    pongs: WeakQueue,
    timing: Timing,
    receive: impl FnMut(Message) -> F,
) -> Cause {
    let Wire { reader, writer } = wire;
    // One task for both directions: if the consumer of received messages is slow, the task stops
    // reading, which slows the peer down, but continues to write.
    tokio::select! {
        cause = read(reader, pongs, timing.silence, receive) => cause,
        cause = write(writer.into_inner(), queued, timing.ping) => cause,
    }
}

async fn read<R, F>(
    mut reader: tokio_util::codec::FramedRead<R, super::frame::FrameCodec>,
    pongs: WeakQueue,
    silence: Duration,
    mut receive: impl FnMut(Message) -> F,
) -> Cause
where
    R: tokio::io::AsyncRead + Unpin,
    F: Future<Output = bool>,
{
    let mut arrived = 0;
    let mut timer = pin!(sleep(silence));
    loop {
        let frame = match within(timer.as_mut(), silence, reader.next()).await {
            Some(Some(Ok(frame))) => frame,
            Some(Some(Err(error))) => return failure(error),
            Some(None) => return Cause::Closed,
            // A large frame on a slow connection does not count as silence while more of it
            // arrives.
            None if reader.read_buffer().len() != arrived => {
                arrived = reader.read_buffer().len();
                continue;
            }
            // This process did not run, and the peer may have been stopped with it.
            None if timer.deadline().elapsed() >= SUSPENSION => continue,
            None => return Cause::Silent,
        };
        match wire::message(&frame) {
            Ok(Message::Ping) => {
                if let Some(queue) = pongs.upgrade() {
                    // If the queue is full, the peer receives enough from this side.
                    let _ = queue.push(Message::Pong);
                }
            }
            Ok(Message::Pong) => {}
            Ok(message) => {
                if !receive(message).await {
                    return Cause::Released;
                }
            }
            Err(error) => return failure(error),
        }
    }
}

/// Writes everything that is queued before one flush, or a ping if there is nothing.
async fn write<W: tokio::io::AsyncWrite + Unpin>(
    mut writer: W,
    mut queued: Queued,
    ping: Duration,
) -> Cause {
    let mut unsent = Unsent::default();
    let mut timer = pin!(sleep(ping));
    loop {
        let frame = match within(timer.as_mut(), ping, queued.frames.recv()).await {
            Some(Some(frame)) => queued.taken(frame),
            Some(None) => {
                // The frames that were queued before have been written.
                let _ = writer.shutdown().await;
                return Cause::Released;
            }
            None => match wire::frame(Message::Ping) {
                Ok(frame) => frame,
                Err(error) => return failure(error),
            },
        };
        unsent.push(frame);
        while unsent.bytes < COALESCED_BYTES
            && let Ok(frame) = queued.frames.try_recv()
        {
            unsent.push(queued.taken(frame));
        }
        if let Err(error) = unsent.send(&mut writer).await {
            return failure(error.into());
        }
    }
}

/// A timeout with one timer for all frames: moving a timer to a later time takes no lock, unlike setting one.
async fn within<F: Future>(
    mut timer: Pin<&mut Sleep>,
    time: Duration,
    work: F,
) -> Option<F::Output> {
    timer.as_mut().reset(Instant::now() + time);
    tokio::select! {
        biased;
        done = work => Some(done),
        () = timer => None,
    }
}

fn failure(error: FrameError) -> Cause {
    match error {
        FrameError::Io(error) => Cause::Io(error.to_string()),
        error => {
            let cause = std::error::Error::source(&error);
            let cause = cause.map(|cause| format!(": {cause}")).unwrap_or_default();
            Cause::Protocol(format!("{error}{cause}"))
        }
    }
}
