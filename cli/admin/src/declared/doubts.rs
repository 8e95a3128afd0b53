//! Finds the signs that some files do not say what their author means. Nothing here asks the cluster.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use kraft_client::AlterOp;
use kraft_model::access::{ANY, Acl, PatternType, Permission, ResourceType};
use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::config::MIN_INSYNC_REPLICAS;
use kraft_model::quota::{Entity, EntityType};
use kraft_output::{Failure, counted, visible, warn};

use super::change::{Change, Step};
use super::declaration::{Declaration, Place, Topic};
use super::lockout::lockout;
use super::observe::{Observed, Surroundings};
use crate::requests::acls;
use crate::templates::{has_gap, is_placeholder};
use crate::typos::Known;

const SHOWN_SUSPICIONS: usize = 10;

#[derive(Default)]
pub struct Doubts {
    pub(super) warnings: BTreeSet<String>,
    /// While there is one of these, nothing is deleted without the user's consent.
    pub(super) suspicions: BTreeSet<String>,
    locks_out: bool,
}

impl Doubts {
    pub fn of(
        wanted: &Declaration,
        present: &Observed,
        surroundings: &Surroundings,
        steps: &[Step],
    ) -> Doubts {
        let mut doubts = Doubts {
            warnings: present.warnings.iter().cloned().collect_by_insert(),
            suspicions: wanted.suspicions.iter().cloned().collect_by_insert(),
            locks_out: false,
        };
        doubts.check_topics(wanted, present, steps);
        doubts.check_acls(wanted, steps);
        for kind in Kind::ALL {
            let in_cluster = match kind {
                Kind::Topic => {
                    let listed = present.declaration.topics.iter().flatten().map(|(name, _)| name);
                    listed.chain(&surroundings.topics).map(String::as_str).collect_by_insert()
                }
                Kind::User => {
                    let with_password = surroundings.users.iter().map(String::as_str);
                    with_password.chain(kind.names_in(&present.declaration)).collect_by_insert()
                }
                _ => kind.names_in(&present.declaration),
            };
            doubts.check_names(kind, wanted, &in_cluster, steps);
        }
        let acls = present.declaration.acls.iter().flatten().map(|(acl, _)| acl);
        if let Some(suspicion) = lockout(&surroundings.caller, acls, steps) {
            doubts.suspicions.insert(suspicion);
            doubts.locks_out = true;
        }
        doubts
    }

    pub fn print(&self) {
        for doubt in self.warnings.union(&self.suspicions) {
            // Still true: the plan has each change. A suspicion stops a deletion, and is a gap of --check.
            warn(doubt);
        }
    }

    /// Whether the step deletes, or is a denial that may lock the caller out.
    pub fn takes_away(&self, step: &Step) -> bool {
        let denies_on_cluster = |Acl { on, entry }: &Acl| {
            on.resource == ResourceType::Cluster && entry.permission == Permission::Deny
        };
        step.change.is_deletion()
            || self.locks_out
                && matches!(&step.change, Change::AddAcl(acl) if denies_on_cluster(acl))
    }

    /// Fails if the steps delete what the files neither list nor say that they own.
    pub fn demand_boundary(wanted: &Declaration, steps: &[&Step]) -> Result<(), Failure> {
        let is_unnamed = |step: &&&Step| {
            step.change.is_deletion() && !matches!(step.change, Change::Settings { .. })
        };
        match steps.iter().filter(is_unnamed).count() {
            count @ 1.. if wanted.owns.is_none() => Err(Failure::new(format!(
                "cannot make {}, so nothing is changed",
                counted(count, "deletion")
            ))
            .because("there is no terminal to ask at, and the file does not say what it owns")
            .next("add 'owns:' to the file, or pass --yes")),
            _ => Ok(()),
        }
    }

    /// Fails if there is a suspicion, and any of the steps takes something away.
    pub fn stop_deletions(&self, steps: &[&Step]) -> Result<(), Failure> {
        if self.suspicions.is_empty() || !steps.iter().any(|step| self.takes_away(step)) {
            return Ok(());
        }
        let shown = self.suspicions.iter().take(SHOWN_SUSPICIONS).map(|text| visible(text));
        let deletions = match steps.iter().filter(|step| step.change.is_deletion()).count() {
            0 => "a deny ACL".to_owned(),
            count => counted(count, "deletion"),
        };
        Err(Failure::new(format!("the file may be wrong and leads to {deletions}, so nothing is changed"))
            .because(Vec::from_iter(shown).join("\n        "))
            .next("correct the file. If it is right, pass --yes, or run the command at a terminal, where it asks"))
    }

    fn check_topics(&mut self, wanted: &Declaration, present: &Observed, steps: &[Step]) {
        let changed =
            steps.iter().filter_map(|step| step.change.topic()).collect_by_insert::<BTreeSet<&_>>();
        let resets_minimum = |step: &&Step| {
            let reset = AlterOp::Delete(MIN_INSYNC_REPLICAS.to_owned());
            matches!(&step.change, Change::Settings { changes, .. } if changes.contains(&reset))
        };
        let reset = steps.iter().filter(resets_minimum).filter_map(|step| step.change.topic());
        let reset = BTreeSet::from_iter(reset);
        for (name, topic @ Topic { place, .. }) in wanted.topics.iter().flatten() {
            if topic.is_unmanaged {
                self.warnings.insert(format!(
                    "{place}: topic '{name}' is left as it is, because it is paused, not managed, or has no spec"
                ));
            } else if changed.contains(name.as_str()) {
                self.warnings.extend(min_isr_warning(
                    name,
                    topic,
                    present,
                    reset.contains(name.as_str()),
                ));
            }
            let keys = topic.config.iter().flatten().map(|(key, _)| key);
            for key in keys.filter(|key| present.system.ignores_topic_setting(key)) {
                self.warnings.insert(format!("this cluster ignores {key}, so it is not compared"));
            }
        }
        let Some(owned) = wanted.owns.as_ref().and_then(|owns| owns.topics.as_ref()) else {
            return;
        };
        let mut outside = wanted.topics.iter().flatten().filter(|(name, _)| !owned.contains(name));
        if let Some((name, Topic { place, .. })) = outside.next() {
            self.warnings.insert(format!(
                "{place}: 'owns:' leaves out {} of the file, such as '{name}'",
                counted(1 + outside.count(), "topic")
            ));
        }
    }

    /// An odd ACL that the cluster has already gets only a warning, unless it is a template.
    fn check_acls(&mut self, wanted: &Declaration, steps: &[Step]) {
        for (acl, place) in wanted.acls.iter().flatten() {
            self.warnings.extend(at(place, acls::doubts(acl)));
            if [&acl.on.name, acl.entry.principal.name()].into_iter().any(is_placeholder) {
                self.suspicions.extend(at(place, acls::slips(acl)));
            }
        }
        for ((entity, _), rate) in wanted.quotas.iter().flatten() {
            self.suspicions.extend(at(&rate.place, placeholders_in(entity)));
            if Kind::User.name_in_entity(entity).is_some_and(|user| user.starts_with("User:")) {
                let place = &rate.place;
                self.warnings.insert(format!("{place}: a quota names its user without 'User:'"));
            }
        }
        for step in steps {
            match &step.change {
                Change::AddAcl(acl) => self.suspicions.extend(at(&step.place, acls::slips(acl))),
                Change::RemoveAcl(acl) if acls::permits_changing_acls(acl) => {
                    let loser = &acl.entry.principal;
                    self.warnings.insert(format!("{loser} loses an ACL that lets it change ACLs"));
                }
                _ => {}
            }
        }
    }

    /// Compares the names that the steps bring into the cluster, or take from it, with the others.
    fn check_names(
        &mut self,
        kind: Kind,
        wanted: &Declaration,
        in_cluster: &BTreeSet<&str>,
        steps: &[Step],
    ) {
        let in_files = kind.names_in(wanted);
        let is_topic = |name: &str| {
            kind == Kind::Topic && wanted.topics.as_ref().is_some_and(|all| all.contains_key(name))
        };
        let is_owned = |name: &str| {
            kind == Kind::Topic && wanted.owns.as_ref().is_some_and(|owns| owns.has_topic(name))
        };
        let (mut new, mut vanishing) = (BTreeMap::new(), BTreeSet::new());
        for step in steps {
            let Some(name) = kind.name_in_change(&step.change) else { continue };
            match (&step.change, step.change.is_deletion()) {
                (Change::DeleteTopic(_), _) => _ = vanishing.insert(name),
                (_, true) if !in_files.contains(name) => _ = vanishing.insert(name),
                (Change::CreateTopic(_), _) => _ = new.insert(name, step),
                (_, false) if !in_cluster.contains(name) => _ = new.entry(name).or_insert(step),
                _ => {}
            }
        }
        if !new.is_empty() {
            // Two topics that a file declares differ on purpose. An ACL may mean any of them.
            let undeclared =
                Known::of(in_cluster.union(&vanishing).copied().filter(|name| !is_topic(name)));
            let declared =
                LazyCell::new(|| Known::of(in_files.iter().copied().filter(|name| is_topic(name))));
            let deletes = steps.iter().any(|step| step.change.is_deletion());
            for (name, step) in &new {
                let mut found = Vec::from_iter(undeclared.warning(kind.word(), name));
                // The names of two teams resemble each other by chance.
                if is_owned(name) && undeclared.meant_by(name).is_some_and(|other| !is_owned(other))
                {
                    self.warnings.extend(at(&step.place, std::mem::take(&mut found)));
                }
                if !is_topic(name) {
                    found.extend(declared.warning(kind.word(), name));
                }
                // Many tools begin a name with an underscore.
                let has_lost_start = || vanishing.iter().any(|old| old.ends_with(name));
                if deletes
                    && has_gap(name, kind == Kind::Prefix)
                    && (!name.starts_with('_') || has_lost_start())
                {
                    found.push(format!("'{name}' looks like a template with an empty variable"));
                }
                self.suspicions.extend(at(&step.place, found));
            }
        }
        if !vanishing.is_empty() {
            // An earlier run without --delete may have created the misspelled one.
            let kept = Known::of(in_files.iter().copied().filter(|name| !new.contains_key(name)));
            for name in vanishing {
                if let Some(similar) = kept.meant_by(name) {
                    self.suspicions.insert(format!(
                        "the file has the {} '{similar}', but not the similar '{name}'",
                        kind.word()
                    ));
                }
            }
        }
    }
}

fn at(place: &Place, doubts: Vec<String>) -> impl Iterator<Item = String> {
    doubts.into_iter().map(move |doubt| format!("{place}: {doubt}"))
}

fn placeholders_in(entity: &Entity) -> Vec<String> {
    let names = entity.parts().filter_map(|(_, name)| name.text());
    let unfilled = names.filter(|name| is_placeholder(name));
    unfilled.map(|name| format!("'{name}' looks like a template that was not filled in")).collect()
}

/// Returns a warning if the topic's `min.insync.replicas` is above the replicas that it will have.
fn min_isr_warning(
    name: &str,
    wanted: &Topic,
    present: &Observed,
    is_reset: bool,
) -> Option<String> {
    let found = present.declaration.topics.as_ref()?.get(name);
    let own = [Some(wanted), found.filter(|_| !is_reset)].into_iter().flatten();
    let own = own.filter_map(|topic| topic.config.as_ref()?.get(MIN_INSYNC_REPLICAS)).next();
    let minimum = own.map(|own| &own.value).or(present.defaults.get(MIN_INSYNC_REPLICAS))?;
    let fewest = found.and_then(|topic| topic.fewer_replicas.or(topic.replication_factor));
    let replicas = usize::try_from(wanted.replication_factor.or(fewest)?).ok()?;
    let warning = present.system.min_isr_warning(name, minimum, replicas)?;
    Some(format!("{}: {warning}", wanted.place))
}

/// Only names of one kind can be mistaken for each other.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Topic,
    User,
    Group,
    TransactionalId,
    ClientId,
    /// This is the name in a prefixed ACL, of any resource.
    Prefix,
}

impl Kind {
    const ALL: [Kind; 6] =
        [Kind::Topic, Kind::User, Kind::Group, Kind::TransactionalId, Kind::ClientId, Kind::Prefix];

    fn word(self) -> &'static str {
        match self {
            Kind::Topic => "topic",
            Kind::User => "user",
            Kind::Group => "group",
            Kind::TransactionalId => "transactional id",
            Kind::ClientId => "client id",
            Kind::Prefix => "prefix",
        }
    }

    fn names_in(self, declaration: &Declaration) -> BTreeSet<&str> {
        let acls = declaration.acls.iter().flatten().filter_map(|(acl, _)| self.name_in_acl(acl));
        let entities = declaration.quotas.iter().flatten().map(|((entity, _), _)| entity);
        let mut names = BTreeSet::from_iter(acls);
        names.extend(entities.filter_map(|entity| self.name_in_entity(entity)));
        if self == Kind::Topic {
            names.extend(declaration.topics.iter().flatten().map(|(name, _)| name.as_str()));
        }
        names
    }

    fn name_in_change(self, change: &Change) -> Option<&str> {
        match change {
            Change::AddAcl(acl) | Change::RemoveAcl(acl) => self.name_in_acl(acl),
            Change::Quota(quota) => self.name_in_entity(&quota.entity),
            _ => change.topic().filter(|_| self == Kind::Topic),
        }
    }

    fn name_in_acl(self, Acl { on, entry }: &Acl) -> Option<&str> {
        let name = match (self, on.resource) {
            (Kind::User, _) => entry.principal.name(),
            (Kind::Prefix, _) if on.pattern == PatternType::Prefixed => &on.name,
            _ if on.pattern == PatternType::Prefixed => return None,
            (Kind::Topic, ResourceType::Topic)
            | (Kind::Group, ResourceType::Group)
            | (Kind::TransactionalId, ResourceType::TransactionalId) => &on.name,
            _ => return None,
        };
        Some(name).filter(|name| *name != ANY)
    }

    fn name_in_entity(self, entity: &Entity) -> Option<&str> {
        let wanted = match self {
            Kind::User => EntityType::User,
            Kind::ClientId => EntityType::ClientId,
            _ => return None,
        };
        entity.parts().find(|(of, _)| *of == wanted)?.1.text()
    }
}
