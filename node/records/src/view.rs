//! The batches in a fetch response or another run of bytes.

use bytes::Bytes;

use super::batch::{BatchError, RecordBatch};
use super::read::{MAX_INFLATED, RecordError, RecordReader};
use super::record::Record;

/// The whole batches in `bytes`. An incomplete batch at the end is ignored.
#[derive(Debug)]
pub struct BatchIter {
    rest: Bytes,
}

/// A batch: its header and its bytes.
#[derive(Clone, Debug)]
pub struct BatchView {
    pub header: RecordBatch,
    pub bytes: Bytes,
}

impl BatchIter {
    pub fn new(bytes: Bytes) -> BatchIter {
        BatchIter { rest: bytes }
    }
}

impl Iterator for BatchIter {
    type Item = Result<BatchView, RecordError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.rest.is_empty() {
            return None;
        }
        match RecordBatch::read(&self.rest) {
            Ok(header) => {
                let bytes = self.rest.split_to(header.size);
                Some(Ok(BatchView { header, bytes }))
            }
            // A fetch may end inside a batch. The next fetch returns all of it.
            Err(BatchError::Short { .. }) => None,
            Err(error) => {
                self.rest.clear();
                Some(Err(error.into()))
            }
        }
    }
}

impl BatchView {
    /// The offset after the batch's last one.
    pub fn end_offset(&self) -> i64 {
        self.header.end().0
    }

    /// Calls `each` with every record, after a check of the CRC. Compressed records are
    /// decompressed in `scratch`.
    pub fn for_each_record(
        &self,
        scratch: &mut Vec<u8>,
        mut each: impl FnMut(Record<'_>),
    ) -> Result<(), RecordError> {
        self.header.verify(&self.bytes)?;
        let mut reader = RecordReader::new(self.header, &self.bytes, MAX_INFLATED, scratch)?;
        while let Some(record) = reader.next()? {
            each(record);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{BatchBuilder, Codec, Identity, NewRecord};
    use bytes::BytesMut;

    fn batch(codec: Codec) -> Bytes {
        let mut builder = BatchBuilder::new(1_024);
        builder.append(1_000, Some(b"k"), Some(b"first"));
        builder.append(3_000, None, Some(b""));
        builder.append(2_000, Some(b""), None);
        let identity = Identity { producer_id: 9, producer_epoch: 2, base_sequence: 40 };
        builder.seal(codec, identity).expect("memory takes every write").bytes
    }

    fn read(bytes: Bytes) -> Result<Vec<String>, RecordError> {
        let (mut seen, mut scratch) = (Vec::new(), Vec::new());
        for view in BatchIter::new(bytes) {
            view?.for_each_record(&mut scratch, |record| {
                seen.push(format!(
                    "{}@{} {:?}={:?} {}",
                    record.offset,
                    record.timestamp_ms,
                    record.key,
                    record.value,
                    record.headers().count()
                ));
            })?;
        }
        Ok(seen)
    }

    #[test]
    fn headers_are_read_as_they_were_written() {
        let headers: [(&[u8], Option<&[u8]>); 2] = [(b"trace", Some(b"7")), (b"gone", None)];
        let record = NewRecord { value: Some(b"v"), headers: &headers, ..NewRecord::default() };
        let mut builder = BatchBuilder::new(0);
        let before = builder.size();
        builder.push(&record);
        assert!(builder.size() - before <= record.bound());
        let sealed = builder.seal(Codec::None, Identity::NONE).expect("nothing is compressed");
        let view = BatchIter::new(sealed.bytes).next().expect("a batch").expect("it is whole");
        let mut read = Vec::new();
        let whole = view.for_each_record(&mut Vec::new(), |record| {
            assert!(record.headers_fit());
            read.extend(record.headers().map(|(key, value)| (key.to_vec(), value.is_some())));
        });
        whole.expect("it is well-formed");
        assert_eq!(read, [(b"trace".to_vec(), true), (b"gone".to_vec(), false)]);
    }

    #[test]
    fn a_batch_is_read_as_it_was_written_with_every_codec() {
        let expected = [
            "0@1000 Some([107])=Some([102, 105, 114, 115, 116]) 0",
            "1@3000 None=Some([]) 0",
            "2@2000 Some([])=None 0",
        ];
        for codec in [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd] {
            let bytes = batch(codec);
            let header = RecordBatch::read(&bytes).expect("the header is whole");
            assert_eq!((header.producer_id.0, header.producer_epoch.0), (9, 2));
            assert_eq!((header.base_sequence, header.max_timestamp), (40, 3_000));
            assert_eq!(read(bytes).expect("our own batch is well-formed"), expected);
        }
    }

    #[test]
    fn another_crate_reads_our_batches() {
        use proto_kafka::records::RecordBatchDecoder;
        let set = RecordBatchDecoder::decode(&mut batch(Codec::None)).expect("it is format 2");
        assert_eq!(set.records.len(), 3);
        assert_eq!(set.records[0].key.as_deref(), Some(&b"k"[..]));
        assert_eq!(set.records[1].timestamp, 3_000);
        assert_eq!(set.records[2].sequence, 42);
    }

    #[test]
    fn a_flipped_bit_is_detected() {
        let mut bytes = BytesMut::from(&batch(Codec::None)[..]);
        let last = bytes.len() - 1;
        bytes[last] ^= 1;
        let error = read(bytes.freeze()).expect_err("the CRC covers every record");
        assert!(matches!(error, RecordError::Batch(BatchError::Crc { .. })));
    }

    #[test]
    fn an_incomplete_batch_at_the_end_is_ignored() {
        let whole = batch(Codec::None);
        let mut run = BytesMut::from(&whole[..]);
        run.extend_from_slice(&whole[..whole.len() - 1]);
        assert_eq!(read(run.freeze()).expect("the first is whole").len(), 3);
    }
}
