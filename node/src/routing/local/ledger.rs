//! Tells the ledger which topics exist, and which ones users have deleted.
//!
//! Controllers do this too, because all brokers may be down until a snapshot has replaced the record of a deletion.

use std::sync::Arc;

use kraft_base::ledger::{RETRY, TopicWriter};
use kraft_model::TopicId;
use kraft_model::metadata::Image;
use tokio::sync::{mpsc, watch};

/// Runs until the process ends.
pub(crate) async fn note_topics(
    mut writer: TopicWriter,
    mut images: watch::Receiver<Arc<Image>>,
    mut deletions: mpsc::UnboundedReceiver<TopicId>,
) {
    loop {
        let mut deleted = Vec::new();
        tokio::select! {
            Ok(()) = images.changed() => {}
            Some(topic) = deletions.recv() => deleted.push(topic),
            () = tokio::time::sleep(RETRY), if writer.is_behind() => {}
            // The quorum has ended, and its supervisor knows why.
            else => std::future::pending::<()>().await,
        }
        while let Ok(topic) = deletions.try_recv() {
            deleted.push(topic);
        }
        let image = Arc::clone(&images.borrow_and_update());
        let written = kraft_platform::spawn_blocking(move || {
            writer.write(&image, &deleted);
            writer
        });
        match written.await {
            Ok(returned) => writer = returned,
            Err(_) => return,
        }
    }
}
