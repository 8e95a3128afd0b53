//! A proxy in the environment must not get the requests for this machine, such as those for the schema registry.

const PROXIES: [&str; 3] = ["http_proxy", "https_proxy", "all_proxy"];
/// Programs disagree about which of them counts.
const EXCEPTIONS: [&str; 2] = ["no_proxy", "NO_PROXY"];
const OWN_HOSTS: [&str; 2] = ["127.0.0.1", "localhost"];

/// The variables with which a command reaches this machine directly. There are none if it does so already.
pub fn proxy_exceptions() -> Vec<(&'static str, String)> {
    exceptions(|name| std::env::var(name).ok())
}

fn exceptions(variable: impl Fn(&str) -> Option<String>) -> Vec<(&'static str, String)> {
    let value = |name: &str| variable(name).filter(|value| !value.trim().is_empty());
    if !PROXIES.iter().any(|name| value(name).or_else(|| value(&name.to_uppercase())).is_some()) {
        return Vec::new();
    }
    let extended = |name: &'static str| {
        // A program that has fallen back on the other variable keeps its exceptions.
        let given = value(name).or_else(|| EXCEPTIONS.into_iter().find_map(value));
        let has = |host: &str| {
            given
                .iter()
                .any(|all| all.trim() == "*" || all.split(',').any(|one| one.trim() == host))
        };
        let missing = Vec::from_iter(OWN_HOSTS.into_iter().filter(|host| !has(host)));
        let all = Vec::from_iter(given.as_deref().into_iter().chain(missing.iter().copied()));
        (!missing.is_empty()).then(|| (name, all.join(",")))
    };
    EXCEPTIONS.into_iter().filter_map(extended).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(environment: &str) -> String {
        let variable = |name: &str| {
            let mut all = environment.split(' ').filter_map(|pair| pair.split_once('='));
            all.find(|(known, _)| *known == name).map(|(_, value)| value.to_owned())
        };
        let set = exceptions(variable).into_iter().map(|(name, value)| format!("{name}={value}"));
        Vec::from_iter(set).join(" ")
    }

    #[test]
    fn this_machine_is_added_to_the_exceptions_only_where_a_proxy_would_be_asked() {
        assert_eq!(with("no_proxy=a http_proxy="), "");
        assert_eq!(with("http_proxy=p no_proxy=*"), "");
        assert_eq!(with("http_proxy=p NO_PROXY=localhost,127.0.0.1"), "");
        assert_eq!(
            with("HTTPS_PROXY=p NO_PROXY=a,localhost"),
            "no_proxy=a,localhost,127.0.0.1 NO_PROXY=a,localhost,127.0.0.1"
        );
        assert_eq!(
            with("all_proxy=p no_proxy=a NO_PROXY=b"),
            "no_proxy=a,127.0.0.1,localhost NO_PROXY=b,127.0.0.1,localhost"
        );
    }
}
