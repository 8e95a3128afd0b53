//! The places in the machines at which the models of this process have exceeded a [limit](kraft_model::limits::Limit).

use std::collections::BTreeSet;
use std::panic::Location;
use std::sync::{Mutex, PoisonError};

type Places = BTreeSet<&'static Location<'static>>;

static PLACES: Mutex<Places> = Mutex::new(BTreeSet::new());

pub(crate) fn note(place: &'static Location<'static>) {
    PLACES.lock().unwrap_or_else(PoisonError::into_inner).insert(place);
}

pub fn places() -> Places {
    PLACES.lock().unwrap_or_else(PoisonError::into_inner).clone()
}
