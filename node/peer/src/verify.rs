//! Checks the records from a leader before they are appended.

use kraft_records::{BatchError, Records};

/// Checks every batch of `records`: its form, its CRC and its offsets, and that all of them
/// together have the announced range.
///
/// # Errors
/// Describes the first invalid batch.
pub fn verify(records: &Records) -> Result<(), BatchError> {
    let found = Records::parse(records.bytes.clone())?;
    if (found.base, found.end, found.last_epoch) != (records.base, records.end, records.last_epoch)
    {
        return Err(BatchError::Malformed("the batches do not have the announced offsets"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use kraft_model::Offset;

    fn good() -> Records {
        Records::build(Offset(7), 2, 1_000, false, [b"payload".as_slice()].into_iter())
    }

    #[test]
    fn records_with_a_flipped_bit_are_refused() {
        let good = good();
        assert_eq!(verify(&good), Ok(()));
        let mut bytes = good.bytes.to_vec();
        *bytes.last_mut().expect("the batch has a payload") ^= 1;
        let bad = Records { bytes: bytes.into(), ..good };
        assert!(matches!(verify(&bad), Err(BatchError::Crc { .. })));
    }

    #[test]
    fn records_with_another_extent_than_announced_are_refused() {
        let good = good();
        for bad in [
            Records { base: Offset(6), ..good.clone() },
            Records { end: Offset(11), ..good.clone() },
            Records { last_epoch: 3, ..good.clone() },
            Records { bytes: good.bytes.slice(..good.bytes.len() - 1), ..good.clone() },
        ] {
            assert!(verify(&bad).is_err(), "{bad:?}");
        }
    }
}
