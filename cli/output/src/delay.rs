//! Prints why a command takes long.

use kraft_client::{ApiKey, ClientError};

use crate::advice::{advice, for_topic};
use crate::printing::notice;
use kraft_text::visible;

/// Prints what the client waits for. It is the callback of [`kraft_client::Delays`].
pub fn report_delay(error: &ClientError) {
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
