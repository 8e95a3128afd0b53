//! Reads CBOR by the type that is expected.
//!
//! A general decoder lets the input choose what to visit, so each type gets its own copy of the whole
//! grammar. For the 300 types of the messages and records, that is a third of this crate's code and
//! compile time. Here a struct can only be a map, and a list only an array.
//!
//! The input has passed the checks of `peer::cbor`: one value of limited depth, with definite lengths,
//! without tags and floats.

use std::marker::PhantomData;

use serde::de::{self, DeserializeSeed, Error, Visitor};

// The major types of RFC 8949.
const UNSIGNED: u8 = 0;
const NEGATIVE: u8 = 1;
const BYTES: u8 = 2;
const TEXT: u8 = 3;
const ARRAY: u8 = 4;
const MAP: u8 = 5;
const SIMPLE: u8 = 7;

const FALSE: u64 = 20;
const TRUE: u64 = 21;
const NULL: u8 = 0xf6;
const MAP_OF_ONE: u8 = 0xa1;

pub fn read<'de, T: de::Deserialize<'de>, E: Error>(bytes: &'de [u8]) -> Result<T, E> {
    T::deserialize(&mut Reader { rest: bytes, error: PhantomData })
}

struct Reader<'de, E> {
    rest: &'de [u8],
    error: PhantomData<E>,
}

#[cold]
#[inline(never)]
fn wrong<E: Error>(what: &str) -> E {
    E::custom(what)
}

// These exist once. Inlined, they would again be copied for each type.
impl<'de, E: Error> Reader<'de, E> {
    fn take(&mut self, count: u64) -> Result<&'de [u8], E> {
        let taken = usize::try_from(count).ok().and_then(|count| self.rest.split_off(..count));
        taken.ok_or_else(|| wrong("the value ends early"))
    }

    /// The next item's major type and argument.
    #[inline(never)]
    fn head(&mut self) -> Result<(u8, u64), E> {
        let first = self.take(1)?[0];
        let argument = match first & 31 {
            low @ 24..=27 => {
                let wide = self.take(1 << (low - 24))?;
                wide.iter().fold(0, |value, &byte| (value << 8) | u64::from(byte))
            }
            low => u64::from(low),
        };
        Ok((first >> 5, argument))
    }

    #[inline(never)]
    fn text(&mut self, length: u64) -> Result<&'de str, E> {
        std::str::from_utf8(self.take(length)?).map_err(|_| wrong("a text is not UTF-8"))
    }

    /// The items of the next value, which must be of this major type.
    #[inline(never)]
    fn items(&mut self, major: u8) -> Result<Items<'_, 'de, E>, E> {
        match self.head()? {
            (found, left) if found == major => Ok(Items { reader: self, left }),
            _ => Err(wrong(if major == MAP { "expected a map" } else { "expected an array" })),
        }
    }

    /// Skips the next byte if it is this one.
    fn skip(&mut self, byte: u8) -> bool {
        self.rest.strip_prefix(&[byte]).map(|rest| self.rest = rest).is_some()
    }
}

impl<'de, E: Error> de::Deserializer<'de> for &mut Reader<'de, E> {
    type Error = E;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, E> {
        match self.head()? {
            (UNSIGNED, value) => visitor.visit_u64(value),
            (NEGATIVE, value) => match i64::try_from(value) {
                Ok(value) => visitor.visit_i64(-1 - value),
                Err(_) => visitor.visit_i128(-1 - i128::from(value)),
            },
            (BYTES, length) => visitor.visit_borrowed_bytes(self.take(length)?),
            (TEXT, length) => visitor.visit_borrowed_str(self.text(length)?),
            (ARRAY, left) => Items { reader: self, left }.all(|items| visitor.visit_seq(items)),
            (MAP, left) => Items { reader: self, left }.all(|items| visitor.visit_map(items)),
            (SIMPLE, value @ (FALSE | TRUE)) => visitor.visit_bool(value == TRUE),
            _ => visitor.visit_unit(),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, E> {
        if self.skip(NULL) { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, E> {
        self.items(ARRAY)?.all(|items| visitor.visit_seq(items))
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, E> {
        self.items(MAP)?.all(|items| visitor.visit_map(items))
    }

    /// A field or a variant, by position or by name.
    fn deserialize_identifier<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, E> {
        match self.head()? {
            (UNSIGNED, position) => visitor.visit_u64(position),
            (TEXT, length) => visitor.visit_borrowed_str(self.text(length)?),
            _ => Err(wrong("expected a field or a variant")),
        }
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &str,
        _: &[&str],
        visitor: V,
    ) -> Result<V::Value, E> {
        let has_content = self.skip(MAP_OF_ONE);
        visitor.visit_enum(Variant { reader: self, has_content })
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &str,
        _: &[&str],
        visitor: V,
    ) -> Result<V::Value, E> {
        self.deserialize_map(visitor)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &str,
        visitor: V,
    ) -> Result<V::Value, E> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, E> {
        self.deserialize_seq(visitor)
    }

    fn is_human_readable(&self) -> bool {
        false
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf
        unit unit_struct tuple_struct ignored_any
    }
}

/// The elements of an array, or the entries of a map.
struct Items<'a, 'de, E> {
    reader: &'a mut Reader<'de, E>,
    left: u64,
}

impl<E: Error> Items<'_, '_, E> {
    /// `visit` must read all of them.
    fn all<T>(mut self, visit: impl FnOnce(&mut Self) -> Result<T, E>) -> Result<T, E> {
        let value = visit(&mut self)?;
        if self.left == 0 { Ok(value) } else { Err(wrong("more items than expected")) }
    }
}

impl<'de, E: Error> de::SeqAccess<'de> for Items<'_, 'de, E> {
    type Error = E;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, E> {
        let Some(left) = self.left.checked_sub(1) else { return Ok(None) };
        self.left = left;
        seed.deserialize(&mut *self.reader).map(Some)
    }

    fn size_hint(&self) -> Option<usize> {
        self.left.try_into().ok()
    }
}

impl<'de, E: Error> de::MapAccess<'de> for Items<'_, 'de, E> {
    type Error = E;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, E> {
        de::SeqAccess::next_element_seed(self, seed)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, E> {
        seed.deserialize(&mut *self.reader)
    }

    fn size_hint(&self) -> Option<usize> {
        self.left.try_into().ok()
    }
}

/// A variant is its identifier alone, or a map from its identifier to its content.
struct Variant<'a, 'de, E> {
    reader: &'a mut Reader<'de, E>,
    has_content: bool,
}

impl<'a, 'de, E: Error> Variant<'a, 'de, E> {
    fn content(self) -> Result<&'a mut Reader<'de, E>, E> {
        if self.has_content { Ok(self.reader) } else { Err(wrong("a variant lacks its content")) }
    }
}

impl<'de, E: Error> de::EnumAccess<'de> for Variant<'_, 'de, E> {
    type Error = E;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(self, seed: V) -> Result<(V::Value, Self), E> {
        Ok((seed.deserialize(&mut *self.reader)?, self))
    }
}

impl<'de, E: Error> de::VariantAccess<'de> for Variant<'_, 'de, E> {
    type Error = E;

    fn unit_variant(self) -> Result<(), E> {
        if self.has_content { de::Deserialize::deserialize(self.reader) } else { Ok(()) }
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, E> {
        seed.deserialize(self.content()?)
    }

    fn tuple_variant<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, E> {
        de::Deserializer::deserialize_seq(self.content()?, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(self, _: &[&str], visitor: V) -> Result<V::Value, E> {
        de::Deserializer::deserialize_map(self.content()?, visitor)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde::{Deserialize, Serialize};

    use crate::peer::cbor::{decode, encode};

    #[derive(Serialize, Deserialize, PartialEq, Debug)]
    enum Shape {
        Unit,
        Newtype(Option<String>),
        Tuple(i64, u64, i128),
        Struct {
            flag: bool,
            #[serde(with = "serde_bytes")]
            bytes: Vec<u8>,
            map: BTreeMap<i32, ()>,
        },
    }

    #[test]
    fn every_shape_that_is_written_is_read_back() {
        let shapes = vec![
            Shape::Unit,
            Shape::Newtype(None),
            Shape::Newtype(Some("ü".repeat(200))),
            Shape::Tuple(i64::MIN, u64::MAX, i128::from(i64::MIN) - 1),
            Shape::Tuple(-25, 24, 65_536),
            Shape::Struct { flag: true, bytes: vec![0xf6], map: [(-1, ()), (256, ())].into() },
        ];
        let bytes = encode(&shapes).expect("plain types");
        assert_eq!(decode::<Vec<Shape>>(&bytes).expect("it was written"), shapes);
    }

    #[test]
    fn a_field_of_a_later_version_is_skipped() {
        #[derive(Deserialize, PartialEq, Debug)]
        struct Earlier {
            first: u8,
        }
        let later = [0x82, 0xa2, 0x01, 0x82, 0x61, b'a', 0xa1, 0x20, 0xf6, 0x00, 0x05, 0x07];
        assert_eq!(decode(&later).ok(), Some((Earlier { first: 5 }, 7_u8)));
    }

    #[test]
    fn a_value_of_another_shape_is_refused() {
        let refusals = [
            (decode::<(u8,)>(&[0x82, 1, 2]).err(), "more items than expected"),
            (decode::<(u8, u8)>(&[0x81, 1]).err(), "invalid length"),
            (decode::<Vec<u8>>(&[0xa0]).err(), "expected an array"),
            (decode::<u8>(&[0x19, 1, 0]).err(), "expected u8"),
            (decode::<String>(&[0x61, 0xff]).err(), "not UTF-8"),
            (decode::<Shape>(&[0x01]).err(), "lacks its content"),
            (decode::<Shape>(&[0x09]).err(), "variant index"),
            (decode::<Shape>(&[0x81, 0x00]).err(), "expected a field or a variant"),
            (decode::<Shape>(&[0xa1, 0x03, 0x80]).err(), "expected a map"),
        ];
        for (error, expected) in refusals {
            let error = error.expect(expected).to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
