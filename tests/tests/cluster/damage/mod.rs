//! One broker's files are damaged, and nothing is lost.

mod directory;
mod files;
mod judge;
mod replicas;
mod scene;
mod stories;
