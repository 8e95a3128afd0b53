//! Removes the secrets of users from what a trace contains.

use std::sync::Arc;

use super::{Event, Image, Record, Request, ScramCredential};

pub(super) fn conceal(event: &mut Event) {
    match event {
        Event::Request { request, .. } => request.conceal(),
        Event::Committed { records, .. } => records.iter_mut().for_each(Record::conceal),
        Event::Loaded(image) => image.conceal(),
        _ => {}
    }
}

impl Request {
    fn conceal(&mut self) {
        match self {
            Request::AlterUsers(asked) => {
                asked.salt_secret.conceal();
                let credentials = asked.changes.iter_mut().filter_map(|it| it.credential.as_mut());
                credentials.for_each(ScramCredential::conceal);
            }
            Request::OfClient(of_client) => of_client.request.conceal(),
            _ => {}
        }
    }
}

impl Record {
    fn conceal(&mut self) {
        match self {
            Record::UserScramCredential { credential, .. } => credential.conceal(),
            Record::SaltSecret { secret } => secret.conceal(),
            _ => {}
        }
    }
}

impl Image {
    fn conceal(&mut self) {
        self.salt_secret.conceal();
        self.users.update(|_, credential| {
            let mut credential = ScramCredential::clone(credential);
            credential.conceal();
            Some(Arc::new(credential))
        });
    }
}

impl ScramCredential {
    fn conceal(&mut self) {
        self.stored_key.conceal();
        self.server_key.conceal();
    }
}
