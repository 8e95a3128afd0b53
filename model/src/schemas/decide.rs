//! The records for a change, or its refusal.

use super::change::{Basis, Change, Decision, Outcome, Refusal, Registration};
use super::names::split_context;
use super::record::{Key, Mode, Place, Record, Schema, Settings, Value, Version};
use super::registry::Registry;
use crate::collect::CollectByInsert;
use crate::{Bug, Rules};

type Decided = Result<Decision, Refusal>;

impl Registry {
    /// For a verdict on this schema as the subject's next version.
    pub fn basis(&self, subject: &str, schema: &Schema) -> Basis {
        let guid = |place: Place| Some(self.live_version(&place)?.schema.guid);
        Basis {
            settings: self.settings(subject),
            mode: self.mode(subject),
            versions: self.live_versions(subject).map(|it| it.1.schema.guid).collect(),
            referenced: schema.references.iter().map(|it| guid(it.place(subject))).collect(),
        }
    }

    /// # Errors
    /// The change is not possible in this state.
    pub fn decide(&self, change: &Change, rules: impl Rules) -> Decided {
        match change {
            Change::Register(registration) => self.register(registration, rules),
            Change::DeleteVersion { place, is_permanent } => {
                self.delete_version(place, *is_permanent, rules)
            }
            Change::DeleteSubject { subject, is_permanent } => {
                self.delete_subject(subject, *is_permanent, rules)
            }
            Change::Configure { scope, members } => self.configure(scope, members.as_ref(), rules),
            Change::SetMode { scope, mode, is_forced } => {
                self.set_mode(scope, *mode, *is_forced, rules)
            }
        }
    }

    fn register(&self, wanted: &Registration, rules: impl Rules) -> Decided {
        let Registration { subject, schema, id, version, basis } = wanted;
        // R3: so a registration may be repeated.
        let is_it = |(number, it): &(i32, &Version)| {
            it.schema == *schema
                && id.is_none_or(|id| id == it.id)
                && version.is_none_or(|version| version == *number)
        };
        if let Some((version, it)) = self.live_versions(subject).filter(is_it).last()
            && !rules.injects(Bug::RegisterAgain)
        {
            let outcome = Outcome::Registered { id: it.id, version };
            return Ok(Decision { records: Vec::new(), outcome });
        }
        if *basis != self.basis(subject, schema) && !rules.injects(Bug::StaleVerdict) {
            return Err(Refusal::Stale);
        }
        let is_import = match (self.mode(subject), id) {
            (Mode::ReadWrite, None) => false,
            (Mode::Import, Some(_)) => true,
            (mode, _) => return Err(Refusal::Mode(mode)),
        };
        // R5. An import brings softly deleted versions, and those that they refer to.
        let is_there = |it: &Place| self.version(it).is_some_and(|it| is_import || !it.is_deleted);
        let direct = schema.references.iter().map(|reference| reference.place(subject));
        let mut referenced = direct.chain(self.needed(subject, schema));
        if let Some(missing) = referenced.find(|it| !is_there(it)) {
            return Err(Refusal::Dangling(missing));
        }
        let (id, version) = (self.id_for(wanted, rules)?, self.number_for(wanted, is_import)?);
        let place = (subject.clone(), version);
        // The schema comes back, and its softly deleted version goes, unless an import needs that
        // (R5).
        let earlier = self.versions(subject).filter(|it| it.1.is_deleted && it.1.id == id);
        let earlier = earlier.filter(|it| it.0 < version).map(|it| (subject.clone(), it.0));
        let earlier = earlier.filter(|place| self.dependants(place).is_empty());
        let stored = Version { id, schema: schema.clone(), is_deleted: false };
        let records = [Record::new(Key::Version(place), Value::Version(stored))].into_iter();
        let tombstones = earlier.flat_map(|it| self.tombstones(Key::Version(it), rules));
        let outcome = Outcome::Registered { id, version };
        Ok(Decision { records: records.chain(tombstones).collect(), outcome })
    }

    /// R1
    fn id_for(&self, wanted: &Registration, rules: impl Rules) -> Result<i32, Refusal> {
        let Registration { subject, schema, id, .. } = wanted;
        let context = split_context(subject).0;
        if let Some(id) = *id {
            let is_taken = self.schema(context, id).is_some_and(|it| it != schema);
            return if is_taken { Err(Refusal::IdTaken(id)) } else { Ok(id) };
        }
        let same = self.with_guid(schema.guid).filter(|it| split_context(&it.0).0 == context);
        let mut ids = same.filter_map(|it| Some(self.version(it)?.id));
        if let Some(id) = ids.find(|id| self.schema(context, *id) == Some(schema)) {
            return Ok(id);
        }
        let highest = match rules.injects(Bug::NextIdFromLiveSchemas) {
            true => {
                let live = self.subjects().flat_map(|it| self.live_versions(it));
                live.map(|it| it.1.id).max().unwrap_or_default()
            }
            false => self.highest_id(context),
        };
        highest.checked_add(1).ok_or(Refusal::Exhausted)
    }

    fn number_for(&self, wanted: &Registration, is_import: bool) -> Result<i32, Refusal> {
        let highest = self.versions(&wanted.subject).last().map_or(0, |it| it.0);
        let next = highest.checked_add(1).ok_or(Refusal::Exhausted);
        match wanted.version {
            None => next,
            Some(number) if is_import => match self.version(&(wanted.subject.clone(), number)) {
                Some(it) if !it.is_deleted || Some(it.id) != wanted.id => {
                    Err(Refusal::VersionTaken(number))
                }
                _ => Ok(number),
            },
            Some(number) if next == Ok(number) => next,
            Some(_) => Err(Refusal::NotNext(next?)),
        }
    }

    fn delete_version(&self, place: &Place, is_permanent: bool, rules: impl Rules) -> Decided {
        let subject = &place.0;
        self.versions(subject).next().ok_or(Refusal::NoSubject)?;
        let version = self.version(place).ok_or(Refusal::NoVersion)?;
        self.check_deletion(subject, &[(place.clone(), version)], is_permanent, rules)?;
        let records = match is_permanent {
            true if self.versions(subject).count() == 1 => {
                self.drop_subject(subject, [place.clone()], rules)
            }
            true => self.drop_versions([place.clone()], rules),
            false => {
                let deleted = Value::Version(Version { is_deleted: true, ..version.clone() });
                vec![Record::new(Key::Version(place.clone()), deleted)]
            }
        };
        Ok(Decision { records, outcome: Outcome::Deleted(vec![place.1]) })
    }

    fn delete_subject(&self, subject: &str, is_permanent: bool, rules: impl Rules) -> Decided {
        let all = self.versions(subject).map(|it| ((subject.to_owned(), it.0), it.1));
        let mut all = Vec::from_iter(all);
        let last = all.last().ok_or(Refusal::NoSubject)?.0.1;
        self.check_deletion(subject, &all, is_permanent, rules)?;
        all.retain(|it| it.1.is_deleted == is_permanent);
        let outcome = Outcome::Deleted(all.iter().map(|it| it.0.1).collect());
        let records = match is_permanent {
            true => self.drop_subject(subject, all.into_iter().map(|it| it.0), rules),
            false => vec![Record::new(Key::DeleteSubject(subject.to_owned()), Value::Number(last))],
        };
        Ok(Decision { records, outcome })
    }

    fn check_deletion(
        &self,
        subject: &str,
        versions: &[(Place, &Version)],
        is_permanent: bool,
        rules: impl Rules,
    ) -> Result<(), Refusal> {
        self.check_writable(subject)?;
        match (is_permanent, versions.iter().any(|it| !it.1.is_deleted)) {
            (true, true) => return Err(Refusal::NotDeleted),
            (false, false) => return Err(Refusal::Deleted),
            _ => {}
        }
        // R5. A softly deleted version can still be read, so only its direct referrers object.
        let mut referrers = versions.iter().flat_map(|(place, _)| match is_permanent {
            true => self.dependants(place),
            false => self.referrers(place).cloned().collect(),
        });
        match referrers.find(|referrer| versions.iter().all(|(place, _)| place != referrer)) {
            Some(referrer) if !rules.injects(Bug::DeleteReferenced) => {
                Err(Refusal::Referenced(referrer))
            }
            _ => Ok(()),
        }
    }

    fn check_writable(&self, scope: &str) -> Result<(), Refusal> {
        match self.mode(scope) {
            mode @ (Mode::ReadOnly | Mode::ReadOnlyOverride) => Err(Refusal::Mode(mode)),
            Mode::ReadWrite | Mode::Import => Ok(()),
        }
    }

    fn configure(&self, scope: &str, members: Option<&Settings>, rules: impl Rules) -> Decided {
        self.check_writable(scope)?;
        let (key, own) = (Key::Settings(scope.to_owned()), self.own_settings(scope));
        let records = match members {
            Some(members) => {
                let all = own.into_iter().chain([members]).flat_map(Settings::clone);
                vec![Record::new(key, Value::Settings(all.collect_by_insert()))]
            }
            None => own.map(|_| self.tombstones(key, rules)).unwrap_or_default(),
        };
        Ok(Decision { records, outcome: Outcome::Set })
    }

    fn set_mode(
        &self,
        scope: &str,
        mode: Option<Mode>,
        is_forced: bool,
        rules: impl Rules,
    ) -> Decided {
        let (key, mut records) = (Key::Mode(scope.to_owned()), Vec::new());
        if mode == Some(Mode::Import) && self.mode(scope) != Mode::Import && !is_forced {
            let versions = self.within(scope);
            if versions.iter().any(|it| !it.1.is_deleted) {
                return Err(Refusal::NotEmpty);
            }
            // They would keep ids and numbers that the import needs. R5: those stay that other
            // scopes need.
            let places = versions.into_iter().map(|(place, _)| place);
            let unused = places.filter(|place| self.dependants(place).is_empty());
            records = self.drop_versions(unused, rules);
        }
        match mode {
            Some(mode) => records.push(Record::new(key, Value::Mode(mode))),
            None if self.own_mode(scope).is_some() => records = self.tombstones(key, rules),
            None => {}
        }
        Ok(Decision { records, outcome: Outcome::Set })
    }

    /// Its settings go with its last versions.
    fn drop_subject(
        &self,
        subject: &str,
        places: impl IntoIterator<Item = Place>,
        rules: impl Rules,
    ) -> Vec<Record> {
        let settings = self.own_settings(subject).map(|_| Key::Settings(subject.to_owned()));
        let mode = self.own_mode(subject).map(|_| Key::Mode(subject.to_owned()));
        let others = settings.into_iter().chain(mode).flat_map(|key| self.tombstones(key, rules));
        self.drop_versions(places, rules).into_iter().chain(others).collect()
    }

    /// R2: the highest id is stored before the tombstone of a version with it.
    fn drop_versions(
        &self,
        places: impl IntoIterator<Item = Place>,
        rules: impl Rules,
    ) -> Vec<Record> {
        let mut records = Vec::new();
        for place in places {
            let context = split_context(&place.0).0;
            let highest = self.highest_id(context);
            if self.version(&place).is_some_and(|it| it.id == highest)
                && !rules.injects(Bug::HighestIdNotStored)
            {
                records
                    .push(Record::new(Key::HighestId(context.to_owned()), Value::Number(highest)));
            }
            records.extend(self.tombstones(Key::Version(place), rules));
        }
        records
    }

    /// R7
    fn tombstones(&self, key: Key, rules: impl Rules) -> Vec<Record> {
        let foreign = self.spellings(&key).filter(|_| !rules.injects(Bug::TombstoneOfOwnKey));
        let spellings = foreign.cloned().map(Some).chain([None]);
        spellings.map(|spelling| Record { key: key.clone(), spelling, value: None }).collect()
    }
}
