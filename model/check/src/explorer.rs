//! Serves a model in stateright's Explorer: a browser shows the states step by step, each step in
//! words.

use std::net::SocketAddr;

use stateright::Model;

use super::Checked;
use super::erased::ErasedModel;

/// Serves the Explorer for `model` at `address`, until the process ends.
pub fn serve<M: Checked>(model: &M, address: SocketAddr) {
    serve_erased(ErasedModel::of(model), address);
}

fn serve_erased(model: ErasedModel, address: SocketAddr) {
    drop(model.checker().serve(address));
}
