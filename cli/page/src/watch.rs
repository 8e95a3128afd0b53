//! Looks at the cluster while a page is open: at its processes, its metadata and its quorum.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use kraft_admin::health::Troubles;
use kraft_admin::requests::quorum::QuorumAccess;
use kraft_formats::moment::now_ms;

use super::feed::Feed;
use super::incidents::Incidents;
use super::limits::{CALM, LOCAL_PATIENCE, PATIENCE, STUCK_INTERVAL};
use super::picture::{Controllers, Facts, Node, Picture};
use super::site::{Local, Site};

struct View<'a> {
    feed: &'a Feed,
    incidents: &'a Incidents,
    facts: RefCell<Facts>,
}

/// Runs until it is dropped.
pub(crate) async fn watch(site: &Site, feed: &Feed, incidents: &Incidents) {
    feed.forget();
    let view = View { feed, incidents, facts: RefCell::default() };
    let processes = async {
        if let Some(local) = &site.local {
            view.processes(local).await;
        }
    };
    tokio::join!(processes, view.metadata(site), view.quorum(site), view.stuck(site));
}

impl View<'_> {
    /// Shows the cluster again if one of the facts has changed.
    fn learn<T: PartialEq>(&self, part: impl Fn(&mut Facts) -> &mut T, now: T) {
        let mut facts = self.facts.borrow_mut();
        let known = part(&mut facts);
        if *known == now {
            return;
        }
        *known = now;
        self.feed.show(Picture::of(&facts), &|node| self.incidents.since(node));
    }

    async fn processes(&self, local: &Local) {
        loop {
            // The supervisor replaces its file as a whole, and it exists as long as the cluster.
            if let Ok(status) = local.status() {
                self.learn(|facts| &mut facts.faults, status.faults);
                let nodes = status.nodes.into_iter().map(|node| (node.id, Node::from(node)));
                let nodes: BTreeMap<i32, Node> = nodes.collect();
                self.note_exits(&nodes);
                self.learn(|facts| &mut facts.processes, nodes);
            }
            self.incidents.pause(Duration::ZERO).await;
        }
    }

    /// Nodes that were killed elsewhere, such as by `kraft kill`.
    fn note_exits(&self, nodes: &BTreeMap<i32, Node>) {
        let known: BTreeMap<_, _> = {
            let facts = self.facts.borrow();
            facts.processes.iter().map(|(id, node)| (*id, node.exit.clone())).collect()
        };
        for (id, node) in nodes {
            if let Some((at_ms, _)) = &node.exit
                && known.get(id).is_some_and(|exit| *exit != node.exit)
            {
                let ago = Duration::from_millis(now_ms().saturating_sub(*at_ms));
                self.incidents
                    .note(*id, Instant::now().checked_sub(ago).unwrap_or_else(Instant::now));
            }
        }
    }

    async fn metadata(&self, site: &Site) {
        if site.bootstrap.is_empty() {
            return;
        }
        let (quick, patient) = (site.looking(), site.asking());
        let mut client = &quick;
        let mut answered = Instant::now();
        loop {
            let began = Instant::now();
            let looked = client.refresh(None).await;
            // A large or slow cluster needs more time than one in which a single broker hangs.
            client = if began.elapsed() < LOCAL_PATIENCE { &quick } else { &patient };
            match looked {
                Ok(mut metadata) => {
                    answered = began;
                    // Any broker, and another one each time.
                    metadata.controller = None;
                    self.learn(|facts| &mut facts.problem, None);
                    self.learn(|facts| &mut facts.metadata, Some(metadata));
                }
                // One broker may be down; the next look is at another one.
                Err(error) if answered.elapsed() > CALM * 4 => {
                    self.learn(|facts| &mut facts.problem, Some(error.to_string()));
                }
                Err(_) => {}
            }
            self.incidents.pause(began.elapsed()).await;
        }
    }

    async fn stuck(&self, site: &Site) {
        if site.bootstrap.is_empty() {
            return;
        }
        let client = site.asking();
        loop {
            // If no broker can be asked, the metadata says so.
            if let Ok(found) = Troubles::glance(&client, PATIENCE).await {
                self.learn(|facts| &mut facts.stuck, found);
            }
            tokio::time::sleep(STUCK_INTERVAL).await;
        }
    }

    async fn quorum(&self, site: &Site) {
        let access = match &site.local {
            Some(local) if site.bootstrap.is_empty() => {
                QuorumAccess::Controllers(local.cluster().controllers(), site.access.clone())
            }
            _ => QuorumAccess::Broker(site.looking()),
        };
        loop {
            let began = Instant::now();
            // During an election there is no leader for a moment.
            if let Ok(quorum) = access.describe().await
                && quorum.leader.is_some()
            {
                self.learn(|facts| &mut facts.quorum, Controllers::from(&quorum));
            }
            self.incidents.pause(began.elapsed()).await;
        }
    }
}
