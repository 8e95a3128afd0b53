//! Reads the files of `kraft apply`. Each mistake has its line.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use kraft_formats::input::{FileLimit, read_text};
use kraft_formats::yaml::{self, Content, Entry, Mistake, Node};
use kraft_model::access::{
    self, ANY, Acl, CLUSTER, Pattern, PatternType, Permission, Principal, ResourceType,
};
use kraft_model::metadata::check_topic_name;
use kraft_model::metadata::config::{did_you_mean, nearest};
use kraft_model::quota::{Entity, QuotaKind};
use kraft_output::{Failure, notice};

use super::declaration::{Declaration, Place, Placed, Topic, key_of};
use crate::requests::{acls, quotas};
use crate::units::without_unit;

impl Declaration {
    /// Several files, and several documents in one, add up.
    pub fn read(files: &[PathBuf]) -> Result<Declaration, Failure> {
        let mut declaration = Declaration::default();
        for file in files {
            let unusable = || Failure::new(format!("cannot use '{}'", file.display()));
            let text = read_text(file, LIMIT).map_err(|error| unusable().because(error))?;
            let read = Reader { file, declaration: &mut declaration }.read(&text);
            read.map_err(|mistake| {
                unusable().because(mistake).next("'kraft export' prints a file of the right form")
            })?;
        }
        Ok(declaration)
    }
}

/// A topic takes some hundred bytes.
const LIMIT: FileLimit = FileLimit { mebibytes: 100, of: "a file of topics" };

/// The entries of a mapping that has only known keys.
struct Fields<'a> {
    node: &'a Node,
    entries: &'a [Entry],
}

impl<'a> Fields<'a> {
    fn of(node: &'a Node, what: &str, keys: &[&'static str]) -> Result<Fields<'a>, Mistake> {
        let entries = node.entries(what)?;
        if let Some(Entry { key, line, .. }) =
            entries.iter().find(|entry| !keys.contains(&entry.key.as_str()))
        {
            let hint = match nearest(key, keys.iter().copied()) {
                None => format!("; its keys are {}", keys.join(", ")),
                meant => did_you_mean(meant),
            };
            return Err(Mistake { line: *line, why: format!("{what} has no key '{key}'{hint}") });
        }
        Ok(Fields { node, entries })
    }

    fn get(&self, key: &str) -> Option<&'a Node> {
        self.entries.iter().find(|entry| entry.key == key).map(|entry| &entry.value)
    }

    /// Parses the value of a key, if there is that key.
    fn parse<T>(
        &self,
        key: &str,
        parse: impl Fn(&'a str) -> Result<T, String>,
    ) -> Result<Option<T>, Mistake> {
        let Some(Entry { value, line, .. }) = self.entries.iter().find(|entry| entry.key == key)
        else {
            return Ok(None);
        };
        let parsed = value.text().ok_or("it needs one value".to_owned()).and_then(parse);
        parsed.map(Some).map_err(|why| Mistake { line: *line, why: format!("{key}: {why}") })
    }

    fn needed(&self, key: &str) -> Result<&'a str, Mistake> {
        self.parse(key, Ok)?.ok_or_else(|| self.node.mistake(format!("'{key}' is missing")))
    }
}

fn count<N: FromStr + PartialOrd + Default>(text: &str) -> Result<N, String> {
    let number = text.parse().ok().filter(|number| *number > N::default());
    number.ok_or(format!("expected a whole number above 0, not '{text}'"))
}

fn flag(text: &str) -> Result<bool, String> {
    match text.to_lowercase().as_str() {
        "true" | "yes" => Ok(true),
        "false" | "no" => Ok(false),
        _ => Err(format!("expected true or false, not '{text}'")),
    }
}

/// One value, or a list of them.
fn texts<'a>(node: &'a Node, key: &str) -> Result<Vec<&'a str>, Mistake> {
    let items = match &node.content {
        Content::List(items) => items,
        _ => std::slice::from_ref(node),
    };
    let missing = || node.mistake(format!("{key} needs a value, or a list of values"));
    items.iter().map(|item| item.text().ok_or_else(missing)).collect()
}

struct Reader<'a> {
    file: &'a Path,
    declaration: &'a mut Declaration,
}

impl Reader<'_> {
    fn place(&self, line: usize) -> Place {
        format!("{}, line {line}", self.file.display())
    }

    fn read(&mut self, text: &str) -> Result<(), Mistake> {
        let mut is_empty = true;
        for mut document in yaml::parse(text)? {
            // Such keys give anchors a place.
            if let Content::Map(entries) = &mut document.content {
                entries.retain(|entry| !entry.key.starts_with("x-"));
            }
            for Entry { key, line, value } in
                Fields::of(&document, "the file", &["topics", "acls", "quotas"])?.entries
            {
                // A file that was cut off must not stand for a cluster without topics.
                if let Content::Null = value.content {
                    return Err(Mistake {
                        line: *line,
                        why: format!("'{key}:' has nothing below it. For none, write '{key}: []'"),
                    });
                }
                is_empty = false;
                self.read_part(key, value.items(key)?)?;
            }
        }
        if is_empty {
            return Err(Mistake {
                line: 1,
                why: "it has no 'topics:', 'acls:' or 'quotas:'".to_owned(),
            });
        }
        Ok(())
    }

    fn read_part(&mut self, key: &str, items: &[Node]) -> Result<(), Mistake> {
        let add = match key {
            "topics" => {
                self.declaration.topics.get_or_insert_default();
                Reader::add_topic
            }
            "acls" => {
                self.declaration.acls.get_or_insert_default();
                Reader::add_acls
            }
            _ => {
                self.declaration.quotas.get_or_insert_default();
                Reader::add_quotas
            }
        };
        items.iter().try_for_each(|item| add(self, item))
    }

    fn add_topic(&mut self, node: &Node) -> Result<(), Mistake> {
        let fields =
            Fields::of(node, "a topic", &["name", "partitions", "replication_factor", "config"])?;
        let name = fields.needed("name")?;
        check_topic_name(name).map_err(|refusal| node.mistake(refusal.message))?;
        // With `--delete settings`, a file that was cut off here would reset them all.
        if let Some(Entry { line, value, .. }) =
            fields.entries.iter().find(|entry| entry.key == "config")
            && let Content::Null = value.content
        {
            let why =
                "'config:' has nothing below it. For no settings, write 'config: {}'".to_owned();
            return Err(Mistake { line: *line, why });
        }
        let topic = Topic {
            partitions: fields.parse("partitions", count)?,
            replication_factor: fields.parse("replication_factor", count)?,
            fewer_replicas: None,
            config: fields.get("config").map(|config| self.settings(config)).transpose()?,
            place: self.place(node.line),
        };
        match self.declaration.topics.get_or_insert_default().insert(name.to_owned(), topic) {
            Some(first) => {
                Err(node.mistake(format!("topic '{name}' is declared already, in {}", first.place)))
            }
            None => Ok(()),
        }
    }

    fn settings(&self, config: &Node) -> Result<BTreeMap<String, Placed<String>>, Mistake> {
        let mut settings = BTreeMap::new();
        for Entry { key, line, value } in config.entries("config")? {
            let written =
                texts(value, key).map_err(|mistake| Mistake { line: *line, ..mistake })?;
            settings.insert(
                key.clone(),
                Placed { value: without_unit(key, &written.join(",")), place: self.place(*line) },
            );
        }
        Ok(settings)
    }

    /// An item stands for each of its operations on each of its resources.
    fn add_acls(&mut self, node: &Node) -> Result<(), Mistake> {
        let mut keys = vec!["principal", "allow", "deny", "prefixed", "host"];
        keys.extend(ResourceType::ALL.iter().copied().map(key_of));
        let fields = Fields::of(node, "an ACL", &keys)?;
        let principal = Principal::try_from(fields.needed("principal")?.to_owned());
        let principal = principal.map_err(|why| node.mistake(why.to_string()))?;
        let host = fields.parse("host", Ok)?.unwrap_or(ANY);
        let mut entries = Vec::new();
        for (key, permission) in [("allow", Permission::Allow), ("deny", Permission::Deny)] {
            let Some(operations) = fields.get(key) else { continue };
            for name in texts(operations, key)? {
                let operation = acls::operation(name)
                    .map_err(|why| operations.mistake(format!("'{name}': {why}")))?;
                entries.push(access::Entry {
                    principal: principal.clone(),
                    host: host.to_owned(),
                    operation,
                    permission,
                });
            }
        }
        let patterns = patterns(&fields)?;
        if entries.is_empty() || patterns.is_empty() {
            return Err(node.mistake(
                "an ACL needs 'allow' or 'deny', and a resource such as 'topic' or 'group'",
            ));
        }
        let place = self.place(node.line);
        for on in patterns {
            let all = Vec::from_iter(
                entries.iter().map(|entry| Acl { on: on.clone(), entry: entry.clone() }),
            );
            acls::doubts(&all[0])
                .iter()
                .for_each(|doubt| notice(&format!("warning: {place}: {doubt}")));
            self.declaration
                .acls
                .get_or_insert_default()
                .extend(all.into_iter().map(|acl| (acl, place.clone())));
        }
        Ok(())
    }

    fn add_quotas(&mut self, node: &Node) -> Result<(), Mistake> {
        let keys =
            [&["user", "client_id", "ip"][..], &QuotaKind::ALL.map(QuotaKind::name)].concat();
        let fields = Fields::of(node, "a quota", &keys)?;
        let name = |key| fields.parse(key, |text| Ok(quotas::name(text)));
        let entity = Entity { user: name("user")?, client_id: name("client_id")?, ip: name("ip")? };
        entity.check().map_err(|why| node.mistake(why))?;
        if fields.entries.len() == entity.parts().count() {
            return Err(node.mistake("a quota needs a rate, such as 'producer_byte_rate: 1MB'"));
        }
        let place = self.place(node.line);
        if fields.parse("user", Ok)?.is_some_and(|user| user.starts_with("User:")) {
            notice(&format!("warning: {place}: a quota names its user without 'User:'"));
        }
        for kind in QuotaKind::ALL {
            let Some(value) = fields.parse(kind.name(), |text| quotas::rate(kind, text))? else {
                continue;
            };
            let declared = self.declaration.quotas.get_or_insert_default();
            if let Some(first) =
                declared.insert((entity.clone(), kind), Placed { value, place: place.clone() })
            {
                return Err(node.mistake(format!(
                    "{} of {entity} is declared already, in {}",
                    kind.name(),
                    first.place
                )));
            }
        }
        Ok(())
    }
}

fn patterns(fields: &Fields<'_>) -> Result<Vec<Pattern>, Mistake> {
    let is_prefix = fields.parse("prefixed", flag)? == Some(true);
    let pattern = if is_prefix { PatternType::Prefixed } else { PatternType::Literal };
    let mut patterns = Vec::new();
    for &resource in ResourceType::ALL {
        let key = key_of(resource);
        let Some(node) = fields.get(key) else { continue };
        let names = match resource {
            ResourceType::Cluster => {
                Vec::from_iter((fields.parse(key, flag)? == Some(true)).then_some(CLUSTER))
            }
            _ => texts(node, key)?,
        };
        if names.contains(&"") {
            return Err(node.mistake(format!("{key} needs a name. For all, write \"*\"")));
        }
        patterns.extend(names.into_iter().map(|name| Pattern {
            resource,
            pattern,
            name: name.to_owned(),
        }));
    }
    // Beside other resources, `prefixed` is meant for those.
    if patterns.len() > 1
        && let Some(cluster) = patterns.iter_mut().find(|on| on.resource == ResourceType::Cluster)
    {
        cluster.pattern = PatternType::Literal;
    }
    Ok(patterns)
}
