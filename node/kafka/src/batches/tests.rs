use std::sync::mpsc;

use futures_util::FutureExt;
use kraft_records::{BatchBuilder, Identity};

use super::*;

#[test]
fn a_batch_that_is_compressed_for_a_client_that_left_still_counts() {
    let runtime = tokio::runtime::Builder::new_current_thread().max_blocking_threads(1).build();
    runtime.expect("a runtime").block_on(async {
        let (free, is_free) = mpsc::channel::<()>();
        // The only thread for slow work is busy.
        let busy = tokio::task::spawn_blocking(move || is_free.recv());
        let mut builder = BatchBuilder::new(0);
        builder.append(0, None, Some(b"value"));
        let sealed = builder.seal(Codec::None, Identity::NONE).expect("memory takes every write");
        let batch = RecordBatch::read(&sealed.bytes).expect("a batch");
        let permits = Permits::default();
        let permit = permits.for_recompressing(usize::MAX).await;
        let work = recompress(batch, sealed.bytes, Codec::Gzip.into(), i64::MAX, permit);
        assert!(work.now_or_never().is_none(), "the client leaves before the work begins");

        assert!(permits.are_in_use(), "a new login gets no new permits");
        assert!(permits.for_recompressing(0).now_or_never().is_none(), "a large batch takes all");
        free.send(()).expect("the thread waits for it");
        busy.await.expect("no panic").expect("the sender was there");
        drop(permits.for_recompressing(0).await);
    });
}

#[tokio::test]
async fn a_large_batch_of_one_user_delays_only_the_large_batches_of_others() {
    let check = async |size: usize| {
        let mut builder = BatchBuilder::new(0);
        // It may decompress to a hundred times its size.
        let noise: Vec<u8> = std::iter::repeat_with(|| fastrand::u8(..)).take(size / 50).collect();
        builder.append(0, Some(&noise), Some(&vec![0; size]));
        let bytes =
            builder.seal(Codec::Zstd, Identity::NONE).expect("memory takes every write").bytes;
        let batch = RecordBatch::read(&bytes).expect("a batch");
        let rules = RecordRules { needs_keys: false, times: (0, 0), max_bytes: 1 << 20 };
        let checker = Checker {
            version: 9,
            cluster_ms: 0,
            decompressed_bytes: 0,
            turns: &Permits::default(),
        };
        inspect(batch, &bytes, rules, 0, checker).await.expect("it is valid");
    };
    let other_user = LARGE_BATCH.with(OneAtATime::clone).acquire().await;
    check(USUAL_INFLATED / 2).await;
    let mut large = Box::pin(check(2 * USUAL_INFLATED));
    assert!((0..1_000).all(|_| large.as_mut().now_or_never().is_none()));
    drop(other_user);
    large.await;
}
