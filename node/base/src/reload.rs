//! When a node looks at the files that may change while it runs: certificates, and the keys for tokens.

use std::sync::LazyLock;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::timeout;

/// How often the files are looked at without an order.
const LOOK: Duration = Duration::from_secs(10);

/// An order is a signal, so it is for the whole process. The receiver has seen none, and so its clones do not miss
/// one that arrives while the node starts.
static ORDERS: LazyLock<(watch::Sender<()>, watch::Receiver<()>)> =
    LazyLock::new(|| watch::channel(()));

/// Makes the node look at all these files now.
pub fn order() {
    ORDERS.0.send_replace(());
}

/// The times at which one task looks at its files.
pub struct ReloadTicks(watch::Receiver<()>);

impl Default for ReloadTicks {
    fn default() -> ReloadTicks {
        ReloadTicks(ORDERS.1.clone())
    }
}

impl ReloadTicks {
    pub async fn next(&mut self) {
        // An order and the end of the time have the same effect.
        let _ = timeout(LOOK, self.0.changed()).await;
    }
}
