//! The keys of a resource as Kafka describes them: each with its value, and with the places that set it (KIP-226).

use kraft_base::quorum_view::ControllerSettings;
use kraft_config::effective::{Effective, Source};
use kraft_config::is_secret;
use kraft_model::metadata::ResourceKind;
use kraft_model::metadata::config::unused::{self, ALTERABLE};
use kraft_model::metadata::config::{
    Change, DESCRIBED, HIDDEN_TOPIC_KEYS, Kind, MIN_ISR_OF_ONE_IS_CHOSEN, REMOVED_TOPIC_KEYS,
    ResourceKey, TOPIC_KEYS, TopicKey, UNCLEAN_LEADER_ELECTION, is_foreign, listener_key, node_key,
    node_keys, resource_keys, without_effect,
};

/// A place that sets a key: the name that it uses, the value, and the number of the source.
pub(super) type Synonym = (String, String, i8);

pub(super) const LOGGER_SOURCE: i8 = 6;
const CLIENT_METRICS_SOURCE: i8 = 7;
const GROUP_SOURCE: i8 = 8;

#[derive(Default)]
pub(super) struct Described {
    pub name: String,
    /// `None` if it is unknown. Then the value may be a secret.
    pub kind: Option<Kind>,
    pub value: Option<String>,
    /// The one in force first.
    pub synonyms: Vec<Synonym>,
    pub is_read_only: bool,
    pub doc: &'static str,
    /// If the value has no effect: what applies instead.
    pub unused: Option<&'static str>,
}

/// Selects keys by their names.
pub(super) type Wanted<'a> = &'a dyn Fn(&str) -> bool;

/// The keys that the description of a topic has. Some are there only if the topic sets them.
pub(super) fn topic_keys(
    configs: Effective<'_>,
    is_set: impl Fn(&TopicKey) -> bool + Copy,
) -> impl Iterator<Item = &'static TopicKey> {
    let legacy_clients = configs.config.legacy_clients;
    let removed = REMOVED_TOPIC_KEYS.iter().filter(move |key| legacy_clients || is_set(key));
    TOPIC_KEYS.iter().chain(removed).chain(HIDDEN_TOPIC_KEYS.iter().filter(move |key| is_set(key)))
}

pub(super) fn of_topic(configs: Effective<'_>, topic: &str, wanted: Wanted<'_>) -> Vec<Described> {
    let own = |key: &TopicKey| configs.image.config(ResourceKind::Topic, topic, key.name);
    let keys = topic_keys(configs, |key| own(key).is_some()).filter(|key| wanted(key.name));
    let describe = |key: &TopicKey| {
        let (name, value) =
            (key.name.to_owned(), key.kind.normal(&configs.topic_value(topic, key.name)));
        let first = own(key).map(|_| (name.clone(), value.clone(), Source::Topic as i8));
        let others = key.broker_name().map(|name| synonyms(configs, name)).unwrap_or_default();
        Described {
            unused: own(key).and_then(|own| without_effect(ResourceKind::Topic, key.name, own)),
            synonyms: first.into_iter().chain(others).collect(),
            ..Described {
                name,
                kind: Some(key.kind),
                value: Some(value),
                doc: key.doc,
                ..Described::default()
            }
        }
    };
    keys.map(describe).collect()
}

/// The keys of a group or of a subscription.
pub(super) fn of_resource(
    configs: Effective<'_>,
    of: ResourceKind,
    resource: &str,
    wanted: Wanted<'_>,
) -> Vec<Described> {
    let source = if of == ResourceKind::Group { GROUP_SOURCE } else { CLIENT_METRICS_SOURCE };
    let describe = |key: &ResourceKey| {
        let place = |value: &str, source| (key.name.to_owned(), value.to_owned(), source);
        let own = configs.image.config(of, resource, key.name).map(|own| place(own, source));
        let others = match key.node_name() {
            Some(name) => synonyms(configs, &name),
            None if of == ResourceKind::Group => vec![place(key.default, Source::Default as i8)],
            None => Vec::new(),
        };
        let synonyms: Vec<_> = own.into_iter().chain(others).collect();
        let value = Some(key.kind.normal(synonyms.first().map_or(key.default, |it| &it.1)));
        let (name, kind, doc, unused) = (key.name.to_owned(), Some(key.kind), key.doc, key.unused);
        Described { name, kind, value, synonyms, is_read_only: false, doc, unused }
    };
    resource_keys(of).iter().filter(|key| wanted(key.name)).map(describe).collect()
}

/// The keys of Kafka and of kraft, and all others that are set.
pub(super) fn of_this_broker(configs: Effective<'_>, wanted: Wanted<'_>) -> Vec<Described> {
    let (config, id) = (configs.config, configs.config.node_id.to_string());
    let known = node_keys().map(|key| key.name).chain(DESCRIBED.iter().map(|key| key.0));
    let mut names: Vec<&str> = known.collect();
    let dynamic = [&*id, ""].into_iter().filter_map(|it| configs.dynamic(ResourceKind::Broker, it));
    let set = config.given.keys().chain(config.given_unused.keys());
    names.extend(set.chain(dynamic.flat_map(|set| set.keys())).map(String::as_str));
    names.sort_unstable();
    names.dedup();
    let names = names.into_iter().filter(|name| is_shown(name) && wanted(name));
    names.map(|name| of_broker(name, synonyms(configs, name))).collect()
}

/// The keys that a controller has told this broker.
pub(super) fn of_controller(settings: ControllerSettings, wanted: Wanted<'_>) -> Vec<Described> {
    let unclean = (UNCLEAN_LEADER_ELECTION, settings.allows_unclean_elections.to_string());
    let all = settings.rack.map(|rack| ("broker.rack", rack)).into_iter().chain([unclean]);
    let describe = |(name, value): (&str, String)| Described {
        is_read_only: true,
        ..of_broker(name, vec![(name.to_owned(), value, Source::Static as i8)])
    };
    all.filter(|(name, _)| wanted(name)).map(describe).collect()
}

/// The default of all brokers has only what was set there.
pub(super) fn of_all_brokers(configs: Effective<'_>, wanted: Wanted<'_>) -> Vec<Described> {
    let set = configs.dynamic(ResourceKind::Broker, "").into_iter().flatten();
    let set = set.filter(|(name, _)| is_shown(name) && wanted(name));
    let place =
        |name: &String, value: &String| (name.clone(), value.clone(), Source::DynamicDefault as i8);
    set.map(|(name, value)| of_broker(name, vec![place(name, value)])).collect()
}

fn is_shown(name: &str) -> bool {
    name != MIN_ISR_OF_ONE_IS_CHOSEN
}

fn of_broker(name: &str, synonyms: Vec<Synonym>) -> Described {
    let general = listener_key(name).map_or(name, |(_, key)| key);
    let (used, alterable) = (node_key(general), ALTERABLE.iter().find(|key| key.name == name));
    let kind = used.map(|key| key.kind).or(alterable.map(|key| key.kind));
    let kind = kind.or_else(|| DESCRIBED.iter().find(|key| key.0 == general).map(|key| key.1));
    let kind = kind.or((!is_foreign(name) && !is_secret(name)).then_some(Kind::Text));
    let first = synonyms.first().filter(|first| first.0 == name);
    let stored = first.filter(|first| first.2 < Source::Static as i8);
    let unused = match stored {
        Some((_, value, _)) => without_effect(ResourceKind::Broker, name, value),
        None => unused::why(name).filter(|_| used.is_none()),
    };
    Described {
        name: name.to_owned(),
        value: first.zip(kind).map(|(first, kind)| kind.normal(&first.1)),
        is_read_only: used.map_or(alterable.is_none(), |key| key.change == Change::Refused),
        doc: used.map_or("", |key| key.doc),
        kind,
        unused,
        synonyms,
    }
}

/// The places that set a broker's key or one with a larger unit, from the first that sets the key itself.
fn synonyms(configs: Effective<'_>, name: &str) -> Vec<Synonym> {
    let of_topic = TOPIC_KEYS.iter().find(|key| key.node_keys.iter().any(|it| it.name == name));
    let names = match (name, of_topic) {
        ("log.flush.interval.ms", _) => vec![name, "log.flush.scheduler.interval.ms"],
        (_, Some(key)) => key.node_keys.iter().map(|it| it.name).collect(),
        _ => [name].into_iter().chain(listener_key(name).map(|(_, key)| key)).collect(),
    };
    let id = configs.config.node_id.to_string();
    let value = |source, name: &str| match source {
        Source::DynamicBroker => configs.image.config(ResourceKind::Broker, &id, name),
        Source::DynamicDefault => configs.image.config(ResourceKind::Broker, "", name),
        Source::Static if matches!(name, "node.id" | "broker.id") => Some(&*id),
        Source::Static => configs.config.given_text(name),
        Source::Default | Source::Topic => match node_key(name) {
            Some(key) => key.default,
            None => DESCRIBED.iter().find(|key| key.0 == name)?.2,
        },
    };
    let sources = [Source::DynamicBroker, Source::DynamicDefault, Source::Static, Source::Default];
    let places =
        sources.into_iter().flat_map(|source| names.iter().map(move |&name| (source, name)));
    let set = places.filter_map(|(source, name)| {
        Some((name.to_owned(), value(source, name)?.to_owned(), source as i8))
    });
    set.skip_while(|place| place.0 != name).collect()
}
