//! The setting `compatibilityPolicy` of a registry. Only JSON Schema has a use for it.

use std::str::FromStr;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, serde::Serialize, serde::Deserialize)]
pub enum Policy {
    #[default]
    Strict,
    /// An object may get optional properties and lose any, whether it is open or closed, and may be closed.
    Lenient,
}

impl Policy {
    pub fn name(self) -> &'static str {
        match self {
            Policy::Strict => "STRICT",
            Policy::Lenient => "LENIENT",
        }
    }
}

impl FromStr for Policy {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Policy, &'static str> {
        let mut all = [Policy::Strict, Policy::Lenient].into_iter();
        all.find(|policy| policy.name().eq_ignore_ascii_case(text))
            .ok_or("a policy is STRICT or LENIENT")
    }
}
