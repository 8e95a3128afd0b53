//! Java's system properties, with which Kafka's scripts name a JAAS file and fill its values.

/// The options `-DNAME=VALUE` of a JVM.
#[derive(Clone, Default)]
pub struct JavaOptions(Vec<(String, String)>);

impl JavaOptions {
    /// The options in `KAFKA_OPTS`, and the properties that a JVM takes from other variables.
    pub fn of_variables(variable: impl Fn(&str) -> Option<String>) -> JavaOptions {
        let own = [("user.home", "HOME"), ("user.name", "USER"), ("user.dir", "PWD")];
        let own = own.into_iter().filter_map(|(name, of)| Some((name.to_owned(), variable(of)?)));
        // Kafka's scripts split the variable at white space. Quotes mean nothing there.
        let options = variable("KAFKA_OPTS").unwrap_or_default();
        let given = options.split_ascii_whitespace().filter_map(|it| it.strip_prefix("-D"));
        let given = given.map(|option| option.split_once('=').unwrap_or((option, "")));
        JavaOptions(own.chain(given.map(|(name, value)| (name.into(), value.into()))).collect())
    }

    /// The last value of a property.
    pub fn property(&self, name: &str) -> Option<&str> {
        self.0.iter().rfind(|(known, _)| known == name).map(|(_, value)| value.as_str())
    }
}
