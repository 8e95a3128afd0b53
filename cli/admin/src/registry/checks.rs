//! Finds out, only by reading, whether a registry would refuse a change.

use kraft_isolation::Schema;
use kraft_output::{Failure, list, or_dash, visible, warn};
use kraft_schemas::wire::SchemaId;
use serde::Deserialize;
use serde_json::Value;

use super::api::{Compatibility, Entry, cannot_register, path_of, unknown};
use super::http::Registry;
use kraft_text::percent::encode;

#[derive(Deserialize)]
struct Verdict {
    is_compatible: bool,
    #[serde(default)]
    messages: Vec<String>,
}

impl Registry {
    /// The registry judges the `body`. There is none while it lacks an import, and then kraft judges the `schema`.
    pub(super) async fn check_new_version(
        &self,
        subject: &str,
        body: Option<&Value>,
        schema: Option<&Schema>,
    ) -> Result<(), Failure> {
        let failed = cannot_register(subject);
        self.check_mode(subject, &failed).await?;
        let versions = self.versions(subject).await?;
        if versions.is_empty() {
            return Ok(());
        }
        let refusal = |problems: Vec<String>| {
            Failure::new(&failed).because(visible(&format!(
                "it is incompatible with an earlier schema: {}",
                problems.join("; ")
            )))
        };
        if body.is_some() {
            // Some registries compare only with a single version.
            for against in ["versions", "versions/latest"] {
                let path = format!("/compatibility{}/{against}?verbose=true", path_of(subject));
                match self.call("POST", &path, body, &failed).await {
                    Ok(Some(Verdict { is_compatible: true, .. })) => return Ok(()),
                    Ok(Some(Verdict { messages, .. })) => {
                        return Err(refusal(messages).next("change the schema, or use another subject; 'kraft schemas check' tries a change"));
                    }
                    _ => {}
                }
            }
        } else if let Some(schema) = schema
            && let Some(problems) = self.problems(subject, &versions, schema).await
        {
            if problems.is_empty() {
                return Ok(());
            }
            return Err(refusal(problems).next("change the schema. This is kraft's verdict; for the registry's, register the changed imports first"));
        }
        // Still true: the registry itself refuses an incompatible schema.
        warn(format!("the compatibility of '{subject}' cannot be checked in advance"));
        Ok(())
    }

    /// Returns `None` if the settings or the versions cannot be read or compared.
    async fn problems(&self, subject: &str, versions: &[i32], new: &Schema) -> Option<Vec<String>> {
        let Compatibility { level, policy } = self.compatibility(subject).await.ok()?;
        let mut problems = Vec::new();
        for version in level.relevant(versions) {
            let (_, old) = self.schema_of(subject, Some(*version)).await.ok()?;
            problems.extend(new.problems(level, policy, &old, &format!("version {version}")).ok()?);
        }
        Some(problems)
    }

    /// Not every registry has modes, and not every user may read them.
    async fn check_mode(&self, subject: &str, failed: &str) -> Result<(), Failure> {
        let path = format!("/mode/{}?defaultToGlobal=true", encode(subject));
        let answer: Value =
            self.call("GET", &path, None, failed).await.ok().flatten().unwrap_or_default();
        match answer["mode"].as_str().filter(|mode| mode.starts_with("READONLY")) {
            Some(mode) => Err(Failure::new(failed)
                .because(format!("the subject is in the mode {mode}"))
                .next("set the mode READWRITE at the registry's /mode")),
            None => Ok(()),
        }
    }

    /// Returns the versions that [`Registry::delete`] would delete.
    pub async fn check_deletion(
        &self,
        subject: &str,
        version: Option<i32>,
        is_permanent: bool,
    ) -> Result<Vec<i32>, Failure> {
        let failed = format!("cannot delete '{subject}'");
        let numbers = async |rest: String| {
            let path = format!("{}/versions{rest}", path_of(subject));
            self.call::<Vec<i32>>("GET", &path, None, &failed).await.map(Option::unwrap_or_default)
        };
        let mut versions = numbers(format!("?deleted={is_permanent}")).await?;
        // To a registry, -1 is the latest version.
        let only = if version == Some(-1) { versions.iter().max().copied() } else { version };
        versions.retain(|number| only.is_none_or(|only| only == *number));
        if versions.is_empty() {
            return Err(unknown(self, &failed, "subject or version"));
        }
        self.check_mode(subject, &failed).await?;
        for version in &versions {
            let ids = numbers(format!("/{version}/referencedby")).await?;
            if !ids.is_empty() {
                return Err(Failure::new(&failed)
                    .because(format!(
                        "the schemas with these ids refer to version {version}: {}",
                        list(&ids)
                    ))
                    .next("delete those first; 'kraft schemas list' shows ids"));
            }
        }
        Ok(versions)
    }

    /// Refuses an entry of another registry whose id or version belongs to another schema here.
    pub async fn check_import(&self, entry: &Entry) -> Result<(), Failure> {
        let (id, subject) =
            (entry.id.unwrap_or_default(), entry.subject.as_deref().unwrap_or_default());
        let printed = async |entry: &Entry| self.parsed(entry).await.ok()?.ok()?.printed().ok();
        let taken = if let Some(known) = self.by_id(SchemaId::Number(id)).await?
            && known.schema != entry.schema
            && printed(&known).await != printed(entry).await
        {
            "this id".to_owned()
        } else if self.versions(subject).await?.contains(&entry.version.unwrap_or_default())
            && self.entry(subject, entry.version).await?.id != entry.id
        {
            format!("version {}", or_dash(entry.version))
        } else {
            return Ok(());
        };
        Err(Failure::new(format!("cannot give the id {id} to its schema in '{subject}'"))
            .because(format!("another schema has {taken}"))
            .next("use a new cluster, or load the fixture before anything else registers a schema"))
    }

    /// For each of these subjects that is new, an existing one that has almost its name.
    pub async fn similar_subjects(&self, subjects: &[&str]) -> Vec<String> {
        // A user may lack the permission to list subjects.
        let all = self.subjects().await.unwrap_or_default();
        let similar = |subject: &&str| {
            let known = all.iter().find(|known| is_slip(subject, known))?;
            Some(format!("the subject '{subject}' is new. Do you mean '{known}'?"))
        };
        subjects
            .iter()
            .filter(|subject| all.iter().all(|known| known != *subject))
            .filter_map(similar)
            .collect()
    }
}

/// Whether the names differ only by `-value`, in case, in one letter, or in the order of two.
fn is_slip(typed: &str, known: &str) -> bool {
    if known.strip_suffix("-value") == Some(typed) {
        return true;
    }
    let [typed, known] = [typed, known].map(str::to_lowercase);
    let (mut typed, mut known) = (typed.as_bytes(), known.as_bytes());
    while let ([one, rest @ ..], [other, others @ ..]) = (typed, known)
        && one == other
    {
        (typed, known) = (rest, others);
    }
    while let ([rest @ .., one], [others @ .., other]) = (typed, known)
        && one == other
    {
        (typed, known) = (rest, others);
    }
    let is_swap = typed.len() == 2 && typed.iter().rev().eq(known);
    let is_numbered = typed.iter().chain(known).any(u8::is_ascii_digit);
    !is_numbered && (is_swap || typed.len().max(known.len()) <= 1)
}
