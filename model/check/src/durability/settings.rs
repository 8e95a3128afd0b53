//! The question: the settings of one partition and of its producer.

use kraft_model::NodeId;
use kraft_model::inline::Nodes;
use kraft_model::replica::Acks;

/// All that decides whether a partition can lose a record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Settings {
    /// From one to [`MAX_REPLICAS`](kraft_model::limits::MAX_REPLICAS) different brokers. The first one leads at first.
    pub replicas: Vec<Placement>,
    /// `min.insync.replicas`
    pub min_isr: i32,
    pub acks: Acks,
    /// `unclean.leader.election.enable`
    pub unclean: bool,
    /// A record counts only when it is on the disk: kraft's `log.flush=before-ack`, or Kafka's `flush.messages=1`.
    pub flush: bool,
    pub rules: RuleSet,
}

/// Where a replica is.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Placement {
    pub broker: NodeId,
    pub rack: Option<String>,
}

/// Whose rules for elections and recovery the machines follow. The code is always kraft's.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RuleSet {
    Kraft,
    /// Apache Kafka with eligible leader replicas (KIP-966). It does not elect the longest log (D2), no follower objects (D3), and
    /// a crash counts as a possible loss of records (L6).
    Kafka,
    /// Apache Kafka without them. The last member of the ISR also stays in it, whatever happens to its log.
    KafkaWithoutElr,
}

impl Placement {
    /// Brokers from 1 to `count`, which take the racks in turns.
    pub fn numbered(count: usize, racks: &[String]) -> Vec<Placement> {
        let mut racks = racks.iter().cloned().cycle();
        (1..).take(count).map(|id| Placement { broker: NodeId(id), rack: racks.next() }).collect()
    }
}

impl Settings {
    pub fn brokers(&self) -> Nodes {
        self.replicas.iter().map(|replica| replica.broker).collect()
    }

    /// The brokers of each rack. One without a rack is alone.
    pub fn racks(&self) -> Vec<Nodes> {
        let mut racks = vec![Nodes::new(); self.replicas.len()];
        for (replica, first) in self.replicas.iter().zip(self.first_in_rack()) {
            racks[first].push(replica.broker);
        }
        racks.retain(|rack| !rack.is_empty());
        racks
    }

    /// The fewest brokers that have a record when its producer takes it for written.
    pub fn copies(&self) -> usize {
        match self.acks {
            Acks::None => 0,
            Acks::Leader => 1,
            Acks::All => (self.min_isr.max(1) as usize).min(self.replicas.len()),
        }
    }

    /// The same question with numbers for the names of brokers and racks. Settings that are equal in this form have one answer.
    #[must_use]
    pub fn anonymous(&self) -> Settings {
        let racks = Vec::from_iter(self.first_in_rack().map(|first| first.to_string()));
        Settings { replicas: Placement::numbered(racks.len(), &racks), ..*self }
    }

    /// The place of a broker in the list of replicas.
    pub(super) fn index_of(&self, broker: NodeId) -> usize {
        self.replicas.iter().take_while(|replica| replica.broker != broker).count()
    }

    /// For each replica, the place of the first one in its rack.
    fn first_in_rack(&self) -> impl Iterator<Item = usize> {
        self.replicas.iter().enumerate().map(|(index, Placement { rack, .. })| {
            let shares_it = |other: &Placement| rack.is_some() && other.rack == *rack;
            self.replicas.iter().position(shares_it).unwrap_or(index)
        })
    }
}
