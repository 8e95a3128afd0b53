//! Prints why a command takes long.

use kraft_client::{ApiKey, ClientError};

use crate::output::notice;
use crate::report::{advice, for_topic};
use crate::visible::visible;

/// For [`kraft_client::Delays`].
pub fn report(error: &ClientError) {
    let reason = match error {
        ClientError::Timeout { api: ApiKey::JoinGroup | ApiKey::SyncGroup, .. } => {
            "the group waits for its other members ('kraft groups describe' names them)".to_owned()
        }
        error => {
            let advice = advice(error).map(|advice| format!("; {}", for_topic(advice, None)));
            format!("{error}{}", advice.unwrap_or_default())
        }
    };
    notice(&visible(&format!("waiting: {reason}")));
}
