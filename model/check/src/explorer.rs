//! Serves a model in stateright's Explorer: a browser shows the states step by step, in words and as a picture.

use std::net::SocketAddr;

use stateright::Model;

use super::Checked;
use super::shown::{Draw, KraftModel};

/// Serves the Explorer for `model` at `address`, until the process ends. It has no picture.
pub fn serve<M: Checked>(model: &M, address: SocketAddr) {
    serve_erased(KraftModel::of(model), address, None);
}

pub(super) fn serve_erased(model: KraftModel, address: SocketAddr, draw: Option<Draw>) {
    drop(KraftModel { draw, ..model }.checker().serve(address));
}
