//! Compares this host's wall clock with that of the active controller, for programs that use this crate. A node itself
//! compares the clocks of all nodes: see [`kraft_base::cluster_clock`].

use std::ops::RangeInclusive;
use std::time::Duration;

use kraft_controller::client::ControllerClient;
use kraft_storage::clock::now_ms;
use tokio::time::sleep;
use tracing::{info, warn};

const INTERVAL: Duration = Duration::from_secs(30);
/// Synchronized clocks differ by milliseconds.
const TOLERANCE_MS: u64 = 5_000;

/// Runs for ever. Logs when the clocks begin to differ, and when they agree again.
pub async fn compare(controller: ControllerClient) {
    let mut differed = false;
    loop {
        sleep(INTERVAL).await;
        let sent = now_ms();
        let Some(quorum) = controller.describe(INTERVAL).await else { continue };
        let Some((leader, time)) = quorum.leader.zip(quorum.leader_time_ms()) else { continue };
        let ahead_ms = ahead_ms(sent..=now_ms(), time);
        let differs = ahead_ms.unsigned_abs() > TOLERANCE_MS;
        match (differed, differs) {
            (false, true) => warn!(
                controller = %leader, ahead_ms,
                "this host's clock differs from the active controller's, which affects timestamps, \
                 retention and certificates: synchronize the clocks of all hosts (NTP)"
            ),
            (true, false) => info!("this host's clock agrees with the active controller's again"),
            _ => {}
        }
        differed = differs;
    }
}

/// By how much the own clock is ahead at least; negative if it is behind. The other clock was read at
/// some moment of the request, so a slow response is no difference.
pub(super) fn ahead_ms(request: RangeInclusive<i64>, other: i64) -> i64 {
    other.max(*request.start()).min(*request.end()).saturating_sub(other)
}
