//! The only functions that put a message into an actor's mailbox without waiting.

use actix::dev::ToEnvelope;
use actix::{Actor, Addr, Context, Handler, Message, Recipient};

/// Puts the message into the mailbox even if it is full. Only for messages whose number has another
/// limit, such as changes of links, verdicts, and the order to stop. If the actor has ended, the
/// process is about to stop.
#[allow(clippy::disallowed_methods)]
pub fn post<A, M>(actor: &Addr<A>, message: M)
where
    A: Actor<Context = Context<A>> + Handler<M>,
    M: Message<Result = ()> + Send + 'static,
    A::Context: ToEnvelope<A, M>,
{
    actor.do_send(message);
}

/// The same for a sender that does not know the actor's type.
pub fn post_to<M>(to: &Recipient<M>, message: M)
where
    M: Message<Result = ()> + Send + 'static,
{
    to.do_send(message);
}

/// Puts the message into the mailbox unless it is full. Only for messages that their senders
/// repeat. Returns whether the mailbox has it.
pub fn post_or_drop<M>(to: &Recipient<M>, message: M) -> bool
where
    M: Message<Result = ()> + Send + 'static,
{
    let posted = to.try_send(message).is_ok();
    if !posted {
        tracing::debug!("a mailbox is full: a message is dropped");
    }
    posted
}
