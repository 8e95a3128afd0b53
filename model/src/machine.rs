//! The interface that all machines share.

/// A state machine of the protocol: events in, effects out, and nothing else.
///
/// `L` is the log that the machine replicates. A machine without a log accepts any type; its shell
/// passes `()`.
pub trait Machine<L> {
    /// Something that happened: a request, a message, an expired timer.
    type Event;
    /// Something for the shell to do.
    type Effect;

    /// Handles one event, and appends the resulting effects to `fx` in the order in which they must
    /// run.
    fn step(&mut self, log: &mut L, event: Self::Event, fx: &mut Vec<Self::Effect>);
}
