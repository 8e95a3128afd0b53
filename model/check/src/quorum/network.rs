//! Messages in flight. Each pair of nodes has one connection with two ordered directions.

use kraft_model::inline::InlineVec;

use super::packet::Packet;

/// The largest number of messages in flight. No configuration comes near it.
const MAX_IN_FLIGHT: usize = 20;

/// A message in flight.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
struct Envelope {
    /// Sender and receiver, four bits each.
    direction: u8,
    packet: Packet,
}

impl Envelope {
    fn from(self) -> usize {
        usize::from(self.direction >> 4)
    }

    fn to(self) -> usize {
        usize::from(self.direction & 15)
    }
}

fn direction(from: usize, to: usize) -> u8 {
    (from << 4 | to) as u8
}

/// The messages of each direction in the order in which they were sent. The list is sorted by
/// direction, so equal contents are equal lists.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct Network {
    messages: InlineVec<Envelope, MAX_IN_FLIGHT>,
}

impl Network {
    pub(super) fn queue(&self, from: usize, to: usize) -> impl Iterator<Item = Packet> + '_ {
        let here = move |message: &&Envelope| message.direction == direction(from, to);
        self.messages.iter().filter(here).map(|message| message.packet)
    }

    /// Each direction with messages: sender, receiver, and the number of messages.
    pub(super) fn queues(&self) -> impl Iterator<Item = (usize, usize, usize)> + '_ {
        let same = |a: &Envelope, b: &Envelope| a.direction == b.direction;
        self.messages.chunk_by(same).map(|queue| (queue[0].from(), queue[0].to(), queue.len()))
    }

    /// Appends a message to its queue.
    ///
    /// # Panics
    /// If the list is full. Dropping a message would hide behaviour.
    pub(super) fn send(&mut self, from: usize, to: usize, packet: Packet) {
        let message = Envelope { direction: direction(from, to), packet };
        self.messages.push(message);
        let mut at = self.messages.len() - 1;
        while at > 0 && self.messages[at - 1].direction > message.direction {
            self.messages.swap(at - 1, at);
            at -= 1;
        }
    }

    /// As [`Network::send`], but replaces a response of the same kind that is in flight.
    pub(super) fn replace_response(&mut self, from: usize, to: usize, packet: Packet) {
        let (direction, kind) = (direction(from, to), packet.response_kind());
        self.retain_messages(|message| {
            message.direction != direction || message.packet.response_kind() != kind
        });
        self.send(from, to, packet);
    }

    /// As [`Network::send`], for links without an order that hold each message once.
    pub(super) fn add_to_set(&mut self, from: usize, to: usize, packet: Packet) {
        if !self.queue(from, to).any(|other| other == packet) {
            self.send(from, to, packet);
            self.messages.sort_unstable();
        }
    }

    /// Removes and returns the `nth` message of a queue.
    pub(super) fn take(&mut self, from: usize, to: usize, nth: usize) -> Packet {
        let first =
            self.messages.iter().position(|message| message.direction == direction(from, to));
        let first = first.expect("the queue has this message");
        self.messages.remove(first + nth).packet
    }

    fn retain_messages(&mut self, mut keep: impl FnMut(&Envelope) -> bool) {
        let mut at = 0;
        while at < self.messages.len() {
            if keep(&self.messages[at]) {
                at += 1;
            } else {
                self.messages.remove(at);
            }
        }
    }

    /// Keeps the messages for which `keep` returns true. Its arguments are sender, receiver and
    /// message.
    pub(super) fn retain(&mut self, mut keep: impl FnMut(usize, usize, Packet) -> bool) {
        self.retain_messages(|message| keep(message.from(), message.to(), message.packet));
    }

    /// The connection between two nodes breaks and loses its messages.
    pub(super) fn break_link(&mut self, a: usize, b: usize) {
        self.retain(|from, to, _| (from, to) != (a, b) && (from, to) != (b, a));
    }

    /// The nodes that have messages in flight to this one, a bit for each.
    pub(super) fn senders_to(&self, to: usize) -> u8 {
        let messages = self.messages.iter().filter(|message| message.to() == to);
        messages.fold(0, |senders, message| senders | 1 << message.from())
    }

    /// Removes the first message from `from` to any node. Returns it with its receiver.
    pub(super) fn take_first_from(&mut self, from: usize) -> Option<(usize, Packet)> {
        let at = self.messages.iter().position(|message| message.from() == from)?;
        let message = self.messages.remove(at);
        Some((message.to(), message.packet))
    }

    pub(super) fn lose_all_from(&mut self, from: usize) {
        self.retain(|sender, _, _| sender != from);
    }

    pub(super) fn each(&self) -> impl Iterator<Item = (usize, usize, Packet)> + '_ {
        self.messages.iter().map(|l| (l.from(), l.to(), l.packet))
    }

    /// The same messages after the node at each position `at` has moved to `places[at]`.
    pub(super) fn renamed(&self, places: &[usize]) -> Self {
        let mut renamed = Network::default();
        for (from, to, packet) in self.each() {
            renamed.send(places[from], places[to], packet.renamed(places));
        }
        renamed
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::quorum::keys::key;

    fn begin(epoch: u8) -> Packet {
        Packet::Begin { epoch, voter: key(0).directory.0 as u8 }
    }

    #[test]
    fn a_network_is_equal_whatever_the_order_of_sending_on_different_connections() {
        let (one, two) = (begin(1), begin(2));
        let mut this = Network::default();
        let mut that = Network::default();
        this.send(0, 1, one);
        this.send(1, 0, two);
        that.send(1, 0, two);
        that.send(0, 1, one);
        assert_eq!(this, that);
        that.send(0, 1, two);
        assert_eq!(that.queue(0, 1).collect::<Vec<_>>(), [one, two]);
        assert_eq!(that.queues().collect::<Vec<_>>(), [(0, 1, 2), (1, 0, 1)]);
        assert_eq!(that.take(0, 1, 0), one);
    }

    #[test]
    fn a_newer_response_replaces_only_one_of_its_kind() {
        let refused =
            Packet::VoteResponse { epoch: 1, leader: 0, granted: false, pre_vote: true, error: 0 };
        let seen = Packet::BeginResponse { epoch: 1, leader: 1 };
        let mut network = Network::default();
        network.replace_response(0, 1, refused);
        network.replace_response(0, 1, seen);
        network.replace_response(0, 1, refused);
        assert_eq!(network.queue(0, 1).collect::<Vec<_>>(), [seen, refused]);
    }
}
