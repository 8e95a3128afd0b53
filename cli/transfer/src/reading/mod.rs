//! The consumer behind `kraft consume` and `kafka-console-consumer`.
//!
//! ```text
//! Subscription ── batches ──▶ Printer ── lines ──▶ standard output
//!      ▲                         │
//!      └── what was not printed ─┘  is not committed
//! ```

mod printer;
mod subscription;

use std::time::{Duration, Instant};

use futures_util::future::LocalBoxFuture;
use kraft_client::Offsets;

pub use printer::{Format, Origin, Printer, Stop};
pub use subscription::{Subscription, Topics, Wanted};

/// When to end, besides the printer's number of records.
#[derive(Default)]
pub struct Until {
    pub idle: Option<Duration>,
    pub ends: Option<Offsets>,
}

/// Prints records. However that ends, it then commits and leaves its group, unless another signal comes.
///
/// The future is boxed so that the loop over the records is compiled here, and not in the less optimised caller.
pub fn consume<'a>(
    mut subscription: Subscription,
    printer: &'a mut Printer<'_>,
    until: &'a Until,
) -> LocalBoxFuture<'a, Result<(), Stop>> {
    Box::pin(async move {
        let printed = print_all(&mut subscription, printer, until).await;
        let closed =
            printer.signals.unless(subscription.close()).await.map_err(Stop::Impatience)?;
        match (printed, closed) {
            (Ok(()) | Err(Stop::Idle | Stop::Signal(_)), Err(error)) => Err(error.into()),
            (printed, _) => printed,
        }
    })
}

async fn print_all(
    subscription: &mut Subscription,
    printer: &mut Printer<'_>,
    until: &Until,
) -> Result<(), Stop> {
    printer.signals.unless(subscription.open()).await.map_err(Stop::Signal)??;
    let ends = until.ends.as_ref();
    while printer.left > 0 {
        let deadline = until.idle.and_then(|idle| Instant::now().checked_add(idle));
        let next = printer.meanwhile(subscription.next(deadline, ends)).await?;
        let Some((topic, fetched)) = next? else {
            return if subscription.has_reached(ends) { Ok(()) } else { Err(Stop::Idle) };
        };
        let end_in = |ends: &Offsets| ends.get(&topic)?.get(&fetched.partition).copied();
        // A partition that was added meanwhile had no records.
        let end = ends.map_or(i64::MAX, |ends| end_in(ends).unwrap_or(0));
        let (rest, printed) = tokio::select! {
            printed = printer.print(&topic, &fetched, end) => printed,
            never = subscription.keep_alive() => match never {},
        };
        if let Some(offset) = rest {
            subscription.hold(topic, fetched.partition, offset);
        }
        printed?;
    }
    Ok(())
}
