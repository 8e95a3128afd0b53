//! The open pages, and what they show. Each gets the whole once, and then only what changes, as
//! server-sent events.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::convert::Infallible;
use std::pin::Pin;
use std::task::{Context, Poll};

use hyper::body::{Body, Bytes, Frame};
use kraft_formats::moment::now_ms;
use serde::Serialize;
use tokio::sync::{mpsc, watch};

use super::limits::{PAGE_QUEUE, STORY};
use super::picture::Picture;
use super::story::{Sentence, Since, tell};

#[derive(Debug)]
pub(crate) struct Feed {
    state: RefCell<State>,
    /// The number of open pages.
    pages: watch::Sender<usize>,
}

#[derive(Debug, Default)]
struct State {
    picture: Picture,
    story: VecDeque<Sentence>,
    /// The last state of the load, as JSON.
    load: Option<String>,
    pages: Vec<mpsc::Sender<Bytes>>,
}

/// The events of one page. It is open as long as this exists.
#[derive(Debug)]
pub(crate) struct Page {
    events: mpsc::Receiver<Bytes>,
    pages: watch::Sender<usize>,
}

impl Feed {
    pub(crate) fn new() -> Feed {
        Feed { state: RefCell::default(), pages: watch::Sender::new(0) }
    }

    pub(crate) fn pages(&self) -> watch::Receiver<usize> {
        self.pages.subscribe()
    }

    /// A new page, which gets the present state first. `hello` describes the server.
    pub(crate) fn open(&self, hello: &impl Serialize) -> Page {
        let (sender, page) = self.stream();
        let mut state = self.state.borrow_mut();
        let first = [
            event("hello", &json(hello)),
            event("change", &json(&state.picture.changes(&Picture::default()))),
            event("story", &json(&state.story)),
            event("load", state.load.as_deref().unwrap_or("null")),
        ];
        for message in first {
            // The queue is new, and has room.
            let _ = sender.try_send(message);
        }
        state.pages.push(sender);
        page
    }

    /// Events of another kind for a page.
    pub(crate) fn stream(&self) -> (mpsc::Sender<Bytes>, Page) {
        let (sender, events) = mpsc::channel(PAGE_QUEUE);
        self.pages.send_modify(|pages| *pages += 1);
        (sender, Page { events, pages: self.pages.clone() })
    }

    /// Nobody has looked at the cluster for some time: the next picture is a first one.
    pub(crate) fn forget(&self) {
        self.state.borrow_mut().picture = Picture::default();
    }

    pub(crate) fn show(&self, picture: Picture, since: Since<'_>) {
        let mut state = self.state.borrow_mut();
        let Some(changes) = picture.changes(&state.picture) else { return };
        let before = std::mem::replace(&mut state.picture, picture);
        state.send("change", &json(&changes));
        let sentences = tell(&before, &state.picture, since, now_ms());
        if !sentences.is_empty() {
            state.send("story", &json(&sentences));
            state.story.extend(sentences);
            let old = state.story.len().saturating_sub(STORY);
            state.story.drain(..old);
        }
    }

    /// The state of the load, which new pages get too.
    pub(crate) fn load(&self, load: &impl Serialize) {
        let mut state = self.state.borrow_mut();
        let load = json(load);
        state.send("load", &load);
        state.load = Some(load);
    }

    /// The newest acknowledgements of the load.
    pub(crate) fn samples(&self, samples: &impl Serialize) {
        self.state.borrow_mut().send("samples", &json(samples));
    }
}

impl State {
    /// Pages that are closed, or too slow, get no more.
    fn send(&mut self, name: &str, data: &str) {
        let message = event(name, data);
        self.pages.retain(|page| page.try_send(message.clone()).is_ok());
    }
}

/// JSON has no line feeds outside of its strings, and escapes those inside.
pub(crate) fn event(name: &str, data: &str) -> Bytes {
    Bytes::from(format!("event: {name}\ndata: {data}\n\n"))
}

pub(crate) fn json(value: &impl Serialize) -> String {
    // Only maps with other keys than texts and numbers fail, and there are none.
    serde_json::to_string(value).unwrap_or_else(|_| "null".to_owned())
}

impl Body for Page {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        self.events.poll_recv(context).map(|event| event.map(|event| Ok(Frame::data(event))))
    }
}

impl Drop for Page {
    fn drop(&mut self) {
        self.pages.send_modify(|pages| *pages -= 1);
    }
}
