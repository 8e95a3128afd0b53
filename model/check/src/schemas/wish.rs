//! What the clients ask for.

use std::sync::Arc;

use kraft_model::schemas::{Change, Reference, Registration, Registry, Schema};

/// All wishes but one are about this subject.
pub(super) const SUBJECT: &str = "address";

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Wish {
    Register(u8),
    /// In another subject, with a reference to the first version.
    RegisterReferrer,
    DeleteFirstVersion,
    DeleteSubject {
        is_permanent: bool,
    },
}

impl Wish {
    pub(super) const ALL: [Wish; 6] = [
        Wish::Register(1),
        Wish::Register(2),
        Wish::RegisterReferrer,
        Wish::DeleteFirstVersion,
        Wish::DeleteSubject { is_permanent: false },
        Wish::DeleteSubject { is_permanent: true },
    ];

    pub(super) fn change(self, seen: &Registry) -> Change {
        let register = |subject: &str, guid, references| {
            let schema = Arc::new(Schema { guid, references, ..Schema::default() });
            let (basis, subject) = (seen.basis(subject, &schema), subject.to_owned());
            Change::Register(Registration { subject, schema, id: None, version: None, basis })
        };
        let subject = SUBJECT.to_owned();
        match self {
            Wish::Register(schema) => register(SUBJECT, schema.into(), Vec::new()),
            Wish::RegisterReferrer => {
                register("order", 9, vec![Reference { name: String::new(), subject, version: 1 }])
            }
            Wish::DeleteFirstVersion => {
                Change::DeleteVersion { place: (subject, 1), is_permanent: false }
            }
            Wish::DeleteSubject { is_permanent } => Change::DeleteSubject { subject, is_permanent },
        }
    }
}
