//! Subjects, contexts, and the scopes of settings. `:.NAME:subject` is in the context `.NAME`.

pub const SCHEMAS_TOPIC: &str = "_schemas";
pub const DEFAULT_CONTEXT: &str = ".";
/// The scope whose settings apply in all contexts.
pub const GLOBAL_SCOPE: &str = ":.__GLOBAL:";

/// The context, and the rest of the name. The rest is empty for the scope of a whole context.
pub fn split_context(subject: &str) -> (&str, &str) {
    match subject.strip_prefix(':').filter(|it| it.starts_with('.')) {
        Some(qualified) => qualified.split_once(':').unwrap_or((qualified, "")),
        None => (DEFAULT_CONTEXT, subject),
    }
}

/// The stored form of a subject that is named within `context`. One that names a context of its own keeps it.
pub fn in_context(context: &str, subject: &str) -> String {
    match if subject.starts_with(":.") { split_context(subject) } else { (context, subject) } {
        (DEFAULT_CONTEXT, name) => name.to_owned(),
        (context, name) => format!(":{context}:{name}"),
    }
}

/// The scopes whose settings apply, the nearest first.
pub(super) fn scopes_of(scope: &str) -> [String; 3] {
    [scope.to_owned(), in_context(split_context(scope).0, ""), GLOBAL_SCOPE.to_owned()]
}

pub(super) fn is_within(subject: &str, scope: &str) -> bool {
    scopes_of(subject).iter().any(|it| it == scope)
}
