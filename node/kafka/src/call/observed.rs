//! What the requests to a local cluster tell its taps.

use std::fmt::Debug;
use std::hash::{DefaultHasher, Hash, Hasher};

use kraft_base::faults::Faults;
use kraft_base::partitions::ProduceItem;
use kraft_base::tap::{Event, Exchange, Offer, Place, Sender, TapKind, Taps, group};
use kraft_model::group::{Request, Response};
use kraft_model::{ErrorCode, TopicPartition};
use kraft_records::{RecordBatch, RecordReader, USUAL_INFLATED};

use super::{Call, Context};
use crate::words;

impl Context {
    fn tap(&self, kind: TapKind) -> Option<&Taps> {
        self.backend.faults()?.tap(kind)
    }

    pub(crate) fn is_observed(&self) -> bool {
        self.tap(TapKind::Conduct).or_else(|| self.tap(TapKind::Exchanges)).is_some()
    }

    pub(super) fn observe_end(&self) {
        if let Some(tap) = self.tap(TapKind::Conduct) {
            tap.note(Sender { connection: self.origin.number, client: "" }, &Event::Closed);
        }
    }
}

impl Call {
    fn sender(&self) -> Sender<'_> {
        Sender { connection: self.connection_number(), client: &self.client_id }
    }

    pub(crate) fn is_reported(&self) -> bool {
        self.context.tap(TapKind::Conduct).is_some()
    }

    pub(crate) fn is_watched(&self) -> bool {
        self.context.tap(TapKind::Exchanges).is_some()
    }

    /// W3: by so much the times of coordinators are ahead of those of clients.
    pub(crate) fn skipped_ms(&self) -> i64 {
        self.context.backend.faults().map_or(0, Faults::skipped_ms)
    }

    pub(crate) fn observe(&self, event: impl FnOnce() -> Event) {
        if let Some(tap) = self.context.tap(TapKind::Conduct) {
            tap.note(self.sender(), &event());
        }
    }

    pub(crate) fn place(&self, id: TopicPartition) -> Place {
        let topic = self.context.backend.image().topic(id.topic).map(|it| it.name.to_string());
        Place { topic: topic.unwrap_or_default(), id }
    }

    /// A checked batch is about to be appended.
    pub(crate) fn observe_offer(&self, item: &ProduceItem) -> Option<Offer> {
        let (tap, batch) =
            (self.context.tap(TapKind::Conduct)?, RecordBatch::read(&item.batch).ok()?);
        let offer = Offer {
            place: self.place(item.partition),
            crc: batch.crc,
            records: batch.record_count.into(),
            producer: batch.producer_id.0,
        };
        if offer.producer < 0
            && let Some(first) = first_record(batch, &item.batch)
        {
            tap.note_with_next(self.sender(), &Event::Offered { offer: offer.clone(), first });
        }
        Some(offer)
    }

    /// Asks a group's coordinator.
    pub(super) async fn observed_group(
        &self,
        at: TopicPartition,
        request: Request,
    ) -> Result<Response, ErrorCode> {
        let (backend, requester) = (&self.context.backend, self.requester());
        let Some((faults, (group, member))) = backend.faults().zip(group::sender(&request)) else {
            return backend.group(&requester, at, request).await;
        };
        let (group, member) = (group.to_owned(), member.to_owned());
        // A producer commits in the name of a member.
        let is_own = !matches!(request, Request::CommitInTransaction(_));
        let copy = self.is_reported().then(|| Box::new(request.clone()));
        if let Some(copy) =
            copy.as_ref().filter(|_| group::leaves(&request) || matches!(request, Request::Join(_)))
        {
            self.observe(|| Event::Group { request: copy.clone(), response: None });
        }
        let response = backend.group(&requester, at, request).await;
        if is_own {
            let member = response.as_ref().ok().and_then(group::member).unwrap_or(&member);
            let stays = response.as_ref().is_ok_and(|it| *it != Response::NotCoordinator);
            faults.note_member(&group, member, stays.then_some(&self.context.presence));
        }
        if let Some(request) = copy {
            self.observe(|| Event::Group { request, response: Some(Box::new(response.clone())) });
        }
        response
    }

    pub(crate) fn show_request(&self, request: &dyn Debug) {
        let exchange = Exchange {
            api: self.api.to_owned(),
            version: self.version,
            correlation_id: self.correlation_id,
            ..Exchange::default()
        };
        self.shown.set(Some(Box::new(self.show(exchange, request))));
    }

    pub(crate) fn show_response(&self, response: &dyn Debug) {
        if let Some(request) = self.shown.take() {
            self.show(Exchange { is_response: true, ..*request }, response);
        }
    }

    fn show(&self, mut exchange: Exchange, message: &dyn Debug) -> Exchange {
        let fields = words::describe(message, &self.context.backend.image(), &mut exchange);
        if let Some(tap) = self.context.tap(TapKind::Exchanges) {
            tap.note(self.sender(), &Event::Exchange(Exchange { fields, ..exchange.clone() }));
        }
        exchange
    }
}

/// A retry begins with the same record, even if its client has made another batch.
fn first_record(batch: RecordBatch, bytes: &[u8]) -> Option<(u64, i64)> {
    let (mut scratch, mut hasher) = (Vec::new(), DefaultHasher::new());
    let mut records = RecordReader::new(batch, bytes, USUAL_INFLATED, &mut scratch).ok()?;
    let first = records.next().ok()??;
    (first.key, first.value).hash(&mut hasher);
    first.headers().for_each(|header| header.hash(&mut hasher));
    Some((hasher.finish(), first.timestamp_ms))
}
