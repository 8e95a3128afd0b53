//! The vocabulary of ACLs, with Kafka's names and numbers.

use serde::{Deserialize, Serialize};

macro_rules! numbered {
    ($(#[$doc:meta])* $name:ident { $($(#[$each:meta])* $variant:ident = $code:literal, $text:literal;)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
        #[serde(try_from = "i8", into = "i8")]
        #[repr(i8)]
        pub enum $name { $($(#[$each])* $variant = $code,)* }

        impl $name {
            pub const ALL: &[$name] = &[$($name::$variant),*];

            /// The number on the wire.
            pub fn code(self) -> i8 {
                self as i8
            }

            /// Kafka's name, in capitals.
            pub fn name(self) -> &'static str {
                match self { $($name::$variant => $text,)* }
            }

            pub fn from_code(code: i8) -> Option<$name> {
                match code { $($code => Some($name::$variant),)* _ => None }
            }
        }

        impl From<$name> for i8 {
            fn from(value: $name) -> i8 {
                value.code()
            }
        }

        impl TryFrom<i8> for $name {
            type Error = String;

            fn try_from(code: i8) -> Result<$name, String> {
                $name::from_code(code).ok_or_else(|| format!("{code} is no {}", stringify!($name)))
            }
        }
    };
}

numbered! {
    /// An action of a client on a resource.
    Operation {
        /// In an ACL: every operation.
        All = 2, "ALL";
        Read = 3, "READ";
        Write = 4, "WRITE";
        Create = 5, "CREATE";
        Delete = 6, "DELETE";
        Alter = 7, "ALTER";
        Describe = 8, "DESCRIBE";
        ClusterAction = 9, "CLUSTER_ACTION";
        DescribeConfigs = 10, "DESCRIBE_CONFIGS";
        AlterConfigs = 11, "ALTER_CONFIGS";
        IdempotentWrite = 12, "IDEMPOTENT_WRITE";
        CreateTokens = 13, "CREATE_TOKENS";
        DescribeTokens = 14, "DESCRIBE_TOKENS";
        TwoPhaseCommit = 15, "TWO_PHASE_COMMIT";
    }
}

numbered! {
    ResourceType {
        Topic = 2, "TOPIC";
        Group = 3, "GROUP";
        Cluster = 4, "CLUSTER";
        TransactionalId = 5, "TRANSACTIONAL_ID";
        DelegationToken = 6, "DELEGATION_TOKEN";
        User = 7, "USER";
    }
}

numbered! {
    /// Whether an ACL's name is that of one resource, or the beginning of many.
    PatternType {
        /// `*` means every resource of the type.
        Literal = 3, "LITERAL";
        Prefixed = 4, "PREFIXED";
    }
}

numbered! {
    Permission {
        Deny = 2, "DENY";
        Allow = 3, "ALLOW";
    }
}

/// The name of the only resource of the type [`ResourceType::Cluster`].
pub const CLUSTER: &str = "kafka-cluster";

impl Operation {
    /// Whether an ACL that allows this operation also allows `asked`.
    pub(super) fn implies(self, asked: Operation) -> bool {
        use Operation::*;
        match asked {
            Describe => matches!(self, Read | Write | Delete | Alter),
            DescribeConfigs => self == AlterConfigs,
            _ => false,
        }
    }
}
