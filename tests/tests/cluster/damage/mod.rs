//! One broker's files are damaged, and nothing is lost.

mod directory;
mod files;
mod judge;
pub mod operator;
mod replicas;
mod scene;
mod stories;
