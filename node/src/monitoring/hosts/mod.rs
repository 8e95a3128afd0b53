//! Checks for the operators of several hosts: whether a rolling restart may continue, and whether the
//! racks of the nodes fit together. They only report. No decision of the protocol uses them.

pub(crate) mod racks;
pub(crate) mod settled;
#[cfg(test)]
mod tests;
