//! A decoded value as a flat list of items, from which a type takes its fields.
//!
//! The parser is generic, so it would be compiled again for each struct, variant and list of the messages: 2 MB of machine
//! code. Here it has one visitor, and a type is offered only the one form in which it is written.

use std::fmt;

use serde::de::{
    self, DeserializeSeed, Deserializer, EnumAccess, Error as _, Expected, MapAccess, SeqAccess,
    Unexpected, VariantAccess, Visitor,
};

use super::Error;

#[derive(Clone, Copy)]
pub(super) enum Item<'a> {
    Null,
    Bool(bool),
    Unsigned(u64),
    Negative(i64),
    Bytes(&'a [u8]),
    Text(&'a str),
    /// So many values follow.
    Array(usize),
    /// So many pairs follow.
    Map(usize),
}

/// Appends the items of one value.
pub(super) struct Flatten<'v, 'a>(pub &'v mut Vec<Item<'a>>);

impl<'a> Flatten<'_, 'a> {
    fn push<E>(self, item: Item<'a>) -> Result<(), E> {
        self.0.push(item);
        Ok(())
    }
}

impl<'a> DeserializeSeed<'a> for Flatten<'_, 'a> {
    type Value = ();

    fn deserialize<D: Deserializer<'a>>(self, parser: D) -> Result<(), D::Error> {
        parser.deserialize_any(self)
    }
}

impl<'a> Visitor<'a> for Flatten<'_, 'a> {
    type Value = ();

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a value that kraft writes")
    }

    fn visit_unit<E>(self) -> Result<(), E> {
        self.push(Item::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<(), E> {
        self.push(Item::Bool(value))
    }

    fn visit_u64<E>(self, value: u64) -> Result<(), E> {
        self.push(Item::Unsigned(value))
    }

    fn visit_i64<E>(self, value: i64) -> Result<(), E> {
        self.push(Item::Negative(value))
    }

    fn visit_borrowed_bytes<E>(self, value: &'a [u8]) -> Result<(), E> {
        self.push(Item::Bytes(value))
    }

    fn visit_borrowed_str<E>(self, value: &'a str) -> Result<(), E> {
        self.push(Item::Text(value))
    }

    fn visit_seq<A: SeqAccess<'a>>(self, mut values: A) -> Result<(), A::Error> {
        // Only an indefinite length has no hint, and `scan` has refused those.
        self.0.push(Item::Array(values.size_hint().unwrap_or_default()));
        while values.next_element_seed(Flatten(self.0))?.is_some() {}
        Ok(())
    }

    fn visit_map<A: MapAccess<'a>>(self, mut pairs: A) -> Result<(), A::Error> {
        self.0.push(Item::Map(pairs.size_hint().unwrap_or_default()));
        while pairs.next_key_seed(Flatten(self.0))?.is_some() {
            pairs.next_value_seed(Flatten(self.0))?;
        }
        Ok(())
    }
}

/// The items that are not taken yet.
pub(super) struct Items<'a>(pub std::vec::IntoIter<Item<'a>>);

impl<'a> Items<'a> {
    fn take(&mut self) -> Result<Item<'a>, Error> {
        self.0.next().ok_or_else(|| Error::custom("the value ends early"))
    }

    fn peek(&self) -> Option<&Item<'a>> {
        self.0.as_slice().first()
    }

    #[inline(never)]
    fn array(&mut self, expected: &dyn Expected) -> Result<Contents<'_, 'a>, Error> {
        match self.take()? {
            Item::Array(left) => Ok(Contents { items: self, left }),
            other => Err(other.is_not(expected)),
        }
    }

    #[inline(never)]
    fn map(&mut self, expected: &dyn Expected) -> Result<Contents<'_, 'a>, Error> {
        match self.take()? {
            Item::Map(left) => Ok(Contents { items: self, left }),
            other => Err(other.is_not(expected)),
        }
    }
}

impl Item<'_> {
    #[cold]
    fn is_not(self, expected: &dyn Expected) -> Error {
        let found = match self {
            Item::Null => Unexpected::Unit,
            Item::Bool(value) => Unexpected::Bool(value),
            Item::Unsigned(value) => Unexpected::Unsigned(value),
            Item::Negative(value) => Unexpected::Signed(value),
            Item::Bytes(value) => Unexpected::Bytes(value),
            Item::Text(value) => Unexpected::Str(value),
            Item::Array(_) => Unexpected::Seq,
            Item::Map(_) => Unexpected::Map,
        };
        Error::invalid_type(found, expected)
    }
}

impl<'a> Deserializer<'a> for &mut Items<'a> {
    type Error = Error;

    fn is_human_readable(&self) -> bool {
        false
    }

    fn deserialize_any<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.peek() {
            Some(Item::Array(_)) => return self.deserialize_seq(visitor),
            Some(Item::Map(_)) => return self.deserialize_map(visitor),
            _ => {}
        }
        match self.take()? {
            Item::Bool(value) => visitor.visit_bool(value),
            Item::Unsigned(value) => visitor.visit_u64(value),
            Item::Negative(value) => visitor.visit_i64(value),
            Item::Bytes(value) => visitor.visit_borrowed_bytes(value),
            Item::Text(value) => visitor.visit_borrowed_str(value),
            Item::Null | Item::Array(_) | Item::Map(_) => visitor.visit_unit(),
        }
    }

    serde::forward_to_deserialize_any! {
        <W: Visitor<'a>>
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf
        unit unit_struct ignored_any
    }

    fn deserialize_option<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.peek() {
            Some(Item::Null) => self.take().and_then(|_| visitor.visit_none()),
            _ => visitor.visit_some(self),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'a>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    #[inline(never)]
    fn deserialize_seq<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        let mut contents = self.array(&visitor)?;
        let value = visitor.visit_seq(&mut contents)?;
        contents.end().map(|()| value)
    }

    fn deserialize_tuple<V: Visitor<'a>>(self, _: usize, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_tuple_struct<V: Visitor<'a>>(
        self,
        _: &'static str,
        _: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_map<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        let mut contents = self.map(&visitor)?;
        let value = visitor.visit_map(&mut contents)?;
        contents.end().map(|()| value)
    }

    #[inline(never)]
    fn deserialize_struct<V: Visitor<'a>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_map(visitor)
    }

    fn deserialize_enum<V: Visitor<'a>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let has_content = matches!(self.peek(), Some(Item::Map(1))) && self.take().is_ok();
        visitor.visit_enum(Variant { items: self, has_content })
    }

    /// Fields and most variants have their position. Newtype and tuple variants have their name.
    fn deserialize_identifier<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.take()? {
            Item::Unsigned(position) => visitor.visit_u64(position),
            Item::Text(name) => visitor.visit_str(name),
            other => Err(other.is_not(&visitor)),
        }
    }
}

/// The values of an array, or the pairs of a map.
struct Contents<'i, 'a> {
    items: &'i mut Items<'a>,
    left: usize,
}

impl<'a> Contents<'_, 'a> {
    fn next<T: DeserializeSeed<'a>>(&mut self, seed: T) -> Result<Option<T::Value>, Error> {
        let Some(left) = self.left.checked_sub(1) else { return Ok(None) };
        self.left = left;
        seed.deserialize(&mut *self.items).map(Some)
    }

    #[inline(never)]
    fn end(self) -> Result<(), Error> {
        match self.left {
            0 => Ok(()),
            left => Err(Error::custom(format_args!("{left} elements more than expected"))),
        }
    }
}

impl<'a> SeqAccess<'a> for Contents<'_, 'a> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'a>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, Error> {
        self.next(seed)
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.left)
    }
}

impl<'a> MapAccess<'a> for Contents<'_, 'a> {
    type Error = Error;

    fn next_key_seed<K: DeserializeSeed<'a>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, Error> {
        self.next(seed)
    }

    fn next_value_seed<V: DeserializeSeed<'a>>(&mut self, seed: V) -> Result<V::Value, Error> {
        seed.deserialize(&mut *self.items)
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.left)
    }
}

/// A variant alone, or a map from it to its content.
struct Variant<'i, 'a> {
    items: &'i mut Items<'a>,
    has_content: bool,
}

impl<'i, 'a> Variant<'i, 'a> {
    #[inline(never)]
    fn content(self) -> Result<&'i mut Items<'a>, Error> {
        match self.has_content {
            true => Ok(self.items),
            false => Err(Error::invalid_type(Unexpected::UnitVariant, &"a variant with content")),
        }
    }
}

impl<'a> EnumAccess<'a> for Variant<'_, 'a> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'a>>(self, seed: V) -> Result<(V::Value, Self), Error> {
        Ok((seed.deserialize(&mut *self.items)?, self))
    }
}

impl<'a> VariantAccess<'a> for Variant<'_, 'a> {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        if self.has_content { de::Deserialize::deserialize(self.items) } else { Ok(()) }
    }

    fn newtype_variant_seed<T: DeserializeSeed<'a>>(self, seed: T) -> Result<T::Value, Error> {
        seed.deserialize(self.content()?)
    }

    fn tuple_variant<V: Visitor<'a>>(self, _: usize, visitor: V) -> Result<V::Value, Error> {
        self.content()?.deserialize_seq(visitor)
    }

    #[inline(never)]
    fn struct_variant<V: Visitor<'a>>(
        self,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.content()?.deserialize_map(visitor)
    }
}
