//! One broker's files are damaged, and nothing is lost.

mod deletions;
mod directory;
pub mod files;
mod judge;
pub mod operator;
mod remedies;
mod replicas;
mod scene;
mod stories;
