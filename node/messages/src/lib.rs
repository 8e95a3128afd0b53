//! The messages of which `proto-kafka` lacks versions. node/kafka/shapes.py generates them from
//! Kafka's definitions, with the names and traits of that crate. When the crate has a version, its
//! API leaves the script's list.
//!
//! `VERSIONS` are those of Kafka 4. Each message also reads and writes the versions below them,
//! which KIP-896 has removed.

#![warn(unreachable_pub)]

use bytes::Bytes;
use proto_kafka::error::{ProtoError, Result};
use proto_kafka::messages::{BrokerId, GroupId, ProducerId, TopicName};
use proto_kafka::protocol::StrBytes;
use proto_kafka::protocol::buf::{ByteBuf, ByteBufMut};
use uuid::Uuid;

/// A struct. Each field has its setter, its type, its default and its versions. An extension is a tagged field with its number.
macro_rules! structure {
    ($name:ident $(+ $extension:ident)? { $($field:ident $setter:ident: $kind:ty = $default:expr, $versions:expr;)* }) => {
        #[derive(Clone, PartialEq, Debug)]
        pub struct $name { $(pub $field: $kind,)*
            $(pub $extension: Option<(usize, Bytes)>,)? }

        impl Default for $name {
            fn default() -> $name {
                $name { $($field: $default,)* $($extension: None,)? }
            }
        }

        impl $name {
            $(pub fn $setter(mut self, value: $kind) -> $name {
                self.$field = value;
                self
            })*
        }

        impl Wire for $name {
            fn put(&self, out: &mut impl ByteBufMut, form: Form) {
                $(if $versions.contains(&form.version) { self.$field.put(out, form) })*
                form.put_tagged_fields(out, None$(.or(self.$extension.as_ref()))?);
            }

            fn get(from: &mut impl ByteBuf, form: Form) -> Result<$name> {
                let mut read = $name::default();
                $(if $versions.contains(&form.version) { read.$field = Wire::get(from, form)? })*
                let _last = form.get_tagged_fields(from)?;
                $(read.$extension = _last;)?
                Ok(read)
            }
        }

        impl Structure for $name {}
    };
}

/// A request with its response, its versions, and the first of them with the flexible encoding.
macro_rules! api {
    ($key:literal, $request:ident, $response:ident, $min:literal..=$max:literal, $flexible:literal) => {
        api!($request, $min..=$max, $flexible, header 1);
        api!($response, $min..=$max, $flexible, header 0);

        impl Request for $request {
            const KEY: i16 = $key;
            type Response = $response;
        }
    };
    ($name:ident, $min:literal..=$max:literal, $flexible:literal, header $header:literal) => {
        impl Message for $name {
            const VERSIONS: VersionRange = VersionRange { min: $min, max: $max };
            const DEPRECATED_VERSIONS: Option<VersionRange> = None;
        }

        impl HeaderVersion for $name {
            fn header_version(version: i16) -> i16 {
                if version >= $flexible { $header + 1 } else { $header }
            }
        }

        impl Encodable for $name {
            fn encode<B: ByteBufMut>(&self, out: &mut B, version: i16) -> Result<()> {
                self.put(out, Form { version, is_flexible: version >= $flexible });
                Ok(())
            }

            fn compute_size(&self, version: i16) -> Result<usize> {
                let mut out = BytesMut::new();
                self.encode(&mut out, version).map(|()| out.len())
            }
        }

        impl Decodable for $name {
            fn decode<B: ByteBuf>(from: &mut B, version: i16) -> Result<$name> {
                $name::get(from, Form { version, is_flexible: version >= $flexible })
            }
        }
    };
}

#[rustfmt::skip]
mod generated;
mod troubles;

pub use generated::*;
pub use troubles::TroubleEntry;

/// M2: a Produce request with this tagged field has batches of another cluster. Kafka's own tags count from 0.
pub const VERBATIM_TAG: i32 = 10_001;

#[derive(Clone, Copy)]
struct Form {
    version: i16,
    is_flexible: bool,
}

/// The encoding of a field.
trait Wire: Sized {
    fn put(&self, out: &mut impl ByteBufMut, form: Form);
    fn get(from: &mut impl ByteBuf, form: Form) -> Result<Self>;
}

impl Form {
    /// `size`: the bytes of a length in versions that are not flexible.
    fn put_length(self, out: &mut impl ByteBufMut, length: Option<usize>, size: usize) {
        if !self.is_flexible {
            return out.put_int(length.map_or(-1, |length| length as i64), size);
        }
        put_varint(out, length.map_or(0, |length| length + 1));
    }

    fn get_length(self, from: &mut impl ByteBuf, size: usize) -> Result<Option<usize>> {
        match self.is_flexible {
            true => Ok(varint(from)?.checked_sub(1)),
            false => Ok(usize::try_from(from.try_get_int(size).map_err(short)?).ok()),
        }
    }

    /// Kafka defines no tagged field for these messages.
    fn put_tagged_fields(self, out: &mut impl ByteBufMut, extension: Option<&(usize, Bytes)>) {
        if self.is_flexible {
            out.put_u8(extension.is_some().into());
        }
        if let Some((tag, bytes)) = extension {
            put_varint(out, *tag);
            put_varint(out, bytes.len());
            out.put_slice(bytes);
        }
    }

    /// Returns the last one.
    fn get_tagged_fields(self, from: &mut impl ByteBuf) -> Result<Option<(usize, Bytes)>> {
        let mut last = None;
        for _ in 0..if self.is_flexible { varint(from)? } else { 0 } {
            let (tag, size) = (varint(from)?, varint(from)?);
            last = Some((tag, from.try_get_bytes(size).map_err(short)?));
        }
        Ok(last)
    }
}

fn short<E>(_: E) -> ProtoError {
    ProtoError::NotEnoughBytes
}

fn not_null<T>(value: Option<T>) -> Result<T> {
    value.ok_or(ProtoError::NegativeLength { field: "length", value: -1 })
}

fn put_varint(out: &mut impl ByteBufMut, value: usize) {
    kraft_varint::put_unsigned(out, value as u64);
}

fn varint(from: &mut impl ByteBuf) -> Result<usize> {
    // Any other error comes from the buffer.
    let mut error = ProtoError::VarintTooLong;
    let form = Form { version: 0, is_flexible: true };
    let value =
        kraft_varint::read_unsigned(|| u8::get(from, form).map_err(|cause| error = cause).ok());
    value.map(|value| value as usize).map_err(|_| error)
}

macro_rules! numbers {
    ($($kind:ty),*) => {$(
        impl Wire for $kind {
            fn put(&self, out: &mut impl ByteBufMut, _: Form) {
                out.put_slice(&self.to_be_bytes());
            }

            fn get(from: &mut impl ByteBuf, _: Form) -> Result<$kind> {
                let mut bytes = [0; size_of::<$kind>()];
                from.try_copy_to_slice(&mut bytes).map_err(short)?;
                Ok(<$kind>::from_be_bytes(bytes))
            }
        }
    )*};
}

numbers!(u8, i8, i16, u16, i32, i64, u128);

/// Types that are encoded like another one: with the conversion to it, and from it.
macro_rules! converted {
    ($($kind:ty: $to:expr, $from:expr;)*) => {$(
        impl Wire for $kind {
            fn put(&self, out: &mut impl ByteBufMut, form: Form) {
                $to(self).put(out, form);
            }

            fn get(from: &mut impl ByteBuf, form: Form) -> Result<$kind> {
                Wire::get(from, form).and_then($from)
            }
        }
    )*};
}

converted! {
    bool: |it: &bool| u8::from(*it), |byte: u8| Ok(byte != 0);
    Uuid: Uuid::as_u128, |bits| Ok(Uuid::from_u128(bits));
    StrBytes: |it: &StrBytes| Some(it.clone()), not_null;
    Bytes: |bytes: &Bytes| Some(bytes.clone()), not_null;
    BrokerId: |it: &BrokerId| it.0, |id| Ok(BrokerId(id));
    ProducerId: |it: &ProducerId| it.0, |id| Ok(ProducerId(id));
    Option<GroupId>: |it: &Option<GroupId>| it.clone().map(|id| id.0), |id: Option<_>| Ok(id.map(GroupId));
    GroupId: |it: &GroupId| it.0.clone(), |id| Ok(GroupId(id));
    Option<TopicName>: |name: &Option<TopicName>| name.clone().map(|name| name.0), |name: Option<_>| Ok(name.map(TopicName));
    TopicName: |it: &TopicName| it.0.clone(), |name| Ok(TopicName(name));
}

impl Wire for Option<StrBytes> {
    fn put(&self, out: &mut impl ByteBufMut, form: Form) {
        form.put_length(out, self.as_deref().map(str::len), size_of::<i16>());
        out.put_slice(self.as_deref().unwrap_or_default().as_bytes());
    }

    fn get(from: &mut impl ByteBuf, form: Form) -> Result<Option<StrBytes>> {
        let Some(length) = form.get_length(from, size_of::<i16>())? else { return Ok(None) };
        Ok(Some(StrBytes::from_utf8(from.try_get_bytes(length).map_err(short)?)?))
    }
}

impl<T: Wire> Wire for Vec<T> {
    fn put(&self, out: &mut impl ByteBufMut, form: Form) {
        form.put_length(out, Some(self.len()), size_of::<i32>());
        self.iter().for_each(|element| element.put(out, form));
    }

    fn get(from: &mut impl ByteBuf, form: Form) -> Result<Vec<T>> {
        Wire::get(from, form).and_then(not_null)
    }
}

impl<T: Wire> Wire for Option<Vec<T>> {
    fn put(&self, out: &mut impl ByteBufMut, form: Form) {
        match self {
            Some(elements) => elements.put(out, form),
            None => form.put_length(out, None, size_of::<i32>()),
        }
    }

    /// The walk over the request has counted the elements.
    fn get(from: &mut impl ByteBuf, form: Form) -> Result<Option<Vec<T>>> {
        let Some(count) = form.get_length(from, size_of::<i32>())? else { return Ok(None) };
        let mut elements = Vec::with_capacity(count.min(from.remaining()));
        for _ in 0..count {
            elements.push(T::get(from, form)?);
        }
        Ok(Some(elements))
    }
}

impl Wire for Option<Bytes> {
    fn put(&self, out: &mut impl ByteBufMut, form: Form) {
        form.put_length(out, self.as_ref().map(Bytes::len), size_of::<i32>());
        out.put_shared_bytes(self.clone().unwrap_or_default());
    }

    fn get(from: &mut impl ByteBuf, form: Form) -> Result<Option<Bytes>> {
        let length = form.get_length(from, size_of::<i32>())?;
        length.map(|length| from.try_get_bytes(length).map_err(short)).transpose()
    }
}

/// Where it can be null, a byte before it says so.
trait Structure: Wire {}

impl<T: Structure> Wire for Option<T> {
    fn put(&self, out: &mut impl ByteBufMut, form: Form) {
        out.put_i8(if self.is_some() { 1 } else { -1 });
        self.iter().for_each(|it| it.put(out, form));
    }

    fn get(from: &mut impl ByteBuf, form: Form) -> Result<Option<T>> {
        (i8::get(from, form)? >= 0).then(|| T::get(from, form)).transpose()
    }
}
