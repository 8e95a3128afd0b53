//! The configurations of the model.

use crate::Mutated;

/// One configuration of the model.
#[derive(Clone, Debug)]
pub struct LifecycleModel {
    pub name: &'static str,
    pub rules: Mutated,
    /// The first process finds a registration on its disk that an earlier one has not finished.
    pub is_unfinished: bool,
    /// The first process is running, and a second one starts with the same id and another disk.
    pub has_rival: bool,
    /// Whether processes are asked to stop.
    pub stops: bool,
    /// Failed or refused requests, changes of the controller, expired sessions, and unregistrations.
    pub faults: u8,
}

pub const ALONE: LifecycleModel = LifecycleModel {
    name: "broker",
    rules: Mutated::SHIPPED,
    is_unfinished: false,
    has_rival: false,
    stops: true,
    faults: 2,
};

pub const UNFINISHED: LifecycleModel =
    LifecycleModel { name: "broker-unfinished", is_unfinished: true, faults: 1, ..ALONE };

pub const REPLACED: LifecycleModel =
    LifecycleModel { name: "broker-replaced", has_rival: true, stops: false, faults: 1, ..ALONE };
