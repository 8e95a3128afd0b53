//! How a trace records an image.

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::Offset;

use super::{Image, Record};

/// An image is serialised as its end and the records of its snapshot.
impl Serialize for Image {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        (self.end, self.records()).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Image {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let (end, records) = <(Offset, Vec<Record>)>::deserialize(deserializer)?;
        Image::load(end, &records).map_err(D::Error::custom)
    }
}
