//! Avro's binary encoding as plain JSON.

use super::logical::Logical;
use super::types::{Avro, Field, Kind, Named, Primitive, Shape, Type};
use crate::json::{BRANCH, Json};
use crate::limits::Budget;
use crate::problem::{Problem, wrong};
use crate::varint;

const SHORT: &str = "the bytes end too early";
/// The names of fields and symbols that one value may repeat, in bytes. They take no bytes of the payload.
const NAMES: usize = 256 << 20;

struct Decoder<'a> {
    avro: &'a Avro,
    rest: &'a [u8],
    budget: Budget,
    names: usize,
    names_branches: bool,
}

impl Avro {
    /// With `names_branches` the value of each union is wrapped in [`BRANCH`] and its index, so it is encoded as it was.
    pub(crate) fn decode(&self, payload: &[u8], names_branches: bool) -> Result<Json, Problem> {
        // Serializers write these without their length.
        if self.root.is(Primitive::Bytes) {
            return Ok(of_bytes(payload, Logical::of("bytes", &self.root.properties)));
        }
        let mut decoder = Decoder {
            avro: self,
            rest: payload,
            budget: Budget::default(),
            names: 0,
            names_branches,
        };
        let value = decoder.value(&self.root).or_else(|it| decoder.budget.check().and(Err(it)))?;
        match decoder.rest.len() {
            0 => Ok(value),
            left => wrong(format!("{left} bytes follow the value")),
        }
    }
}

impl<'a> Decoder<'a> {
    fn value(&mut self, of: &Type) -> Result<Json, Problem> {
        self.budget.enter()?;
        let value = match &of.kind {
            Kind::Primitive(primitive) => {
                self.primitive(*primitive, Logical::of(primitive.name(), &of.properties))?
            }
            Kind::Array(items) => {
                Json::Array(self.blocks(|it, at| it.value(items).map_err(|it| it.within(at)))?)
            }
            Kind::Map(values) => Json::Object(self.blocks(|it, _| {
                let key = it.text()?;
                Ok((key.to_owned(), it.value(values).map_err(|it| it.within(key))?))
            })?),
            Kind::Union(branches) => self.union(branches)?,
            Kind::Named(at) => self.named(&self.avro.named[*at])?,
        };
        self.budget.leave();
        Ok(value)
    }

    /// A record or a map is wrapped in its name if it would be taken for an earlier branch.
    fn union(&mut self, branches: &[Type]) -> Result<Json, Problem> {
        let branch = self.one_of(branches, "branch")?;
        let value = self.value(branch)?;
        if let Some(index) =
            branches.iter().position(|it| self.names_branches && std::ptr::eq(it, branch))
        {
            return Ok(Json::Object(vec![(format!("{BRANCH}{index}"), value)]));
        }
        let mut earlier = branches
            .iter()
            .take_while(|it| !std::ptr::eq(*it, branch))
            .filter(|it| matches!(it.kind, Kind::Named(_) | Kind::Map(_)));
        let is_ambiguous = matches!(value, Json::Object(_))
            && earlier.any(|it| self.avro.fits(it, &value, &mut self.budget));
        self.budget.check()?;
        Ok(if is_ambiguous {
            Json::Object(vec![(self.copy(self.avro.name_of(branch))?, value)])
        } else {
            value
        })
    }

    fn primitive(
        &mut self,
        primitive: Primitive,
        logical: Option<Logical>,
    ) -> Result<Json, Problem> {
        Ok(match primitive {
            Primitive::Null => Json::Null,
            Primitive::Boolean => match self.array()? {
                [byte @ (0 | 1)] => Json::Bool(byte == 1),
                [byte] => return wrong(format!("{byte} is no boolean")),
            },
            Primitive::Int | Primitive::Long => match self.long()? {
                number if primitive == Primitive::Int && i32::try_from(number).is_err() => {
                    return wrong(format!("{number} is no int"));
                }
                number => logical
                    .and_then(|it| it.of_number(number))
                    .unwrap_or_else(|| Json::number(number)),
            },
            Primitive::Float => floating(format!("{:?}", f32::from_le_bytes(self.array()?))),
            Primitive::Double => floating(format!("{:?}", f64::from_le_bytes(self.array()?))),
            Primitive::Bytes => of_bytes(self.sized()?, logical),
            Primitive::String => Json::text(self.text()?),
        })
    }

    fn named(&mut self, named: &Named) -> Result<Json, Problem> {
        Ok(match &named.shape {
            Shape::Record { fields, .. } => {
                let field = |Field { name, of, .. }: &Field| {
                    Ok((self.copy(name)?, self.value(of).map_err(|it| it.within(name))?))
                };
                Json::Object(fields.iter().map(field).collect::<Result<_, _>>()?)
            }
            Shape::Enum { symbols, .. } => {
                let symbol = self.one_of(symbols, "symbol")?;
                Json::Text(self.copy(symbol)?)
            }
            Shape::Fixed(size) => {
                of_bytes(self.take(*size)?, Logical::of("fixed", &named.properties))
            }
            Shape::Undefined => return wrong(format!("{} is not defined", named.name)),
        })
    }

    fn copy(&mut self, name: &str) -> Result<String, Problem> {
        self.names += name.len();
        if self.names > NAMES {
            wrong(format!("its JSON has more than {} MiB, which is the limit", NAMES >> 20))
        } else {
            Ok(name.to_owned())
        }
    }

    /// The items of an array or a map. A negative count is followed by the block's size.
    fn blocks<T>(
        &mut self,
        item: impl Fn(&mut Self, usize) -> Result<T, Problem>,
    ) -> Result<Vec<T>, Problem> {
        let mut items = Vec::new();
        loop {
            let count = self.long()?;
            match count {
                0 => return Ok(items),
                ..0 => _ = self.long()?,
                _ => {}
            }
            for _ in 0..count.unsigned_abs() {
                items.push(item(self, items.len())?);
            }
        }
    }

    fn one_of<'t, T>(&mut self, all: &'t [T], noun: &str) -> Result<&'t T, Problem> {
        let index = self.long()?;
        usize::try_from(index)
            .ok()
            .and_then(|it| all.get(it))
            .ok_or_else(|| Problem::new(format!("there is no {noun} {index}")))
    }

    fn long(&mut self) -> Result<i64, Problem> {
        varint::take(&mut self.rest).ok_or_else(|| Problem::new(SHORT))
    }

    fn take(&mut self, count: usize) -> Result<&'a [u8], Problem> {
        self.rest.split_off(..count).ok_or_else(|| Problem::new(SHORT))
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], Problem> {
        self.take(N)?.try_into().map_err(Problem::new)
    }

    fn sized(&mut self) -> Result<&'a [u8], Problem> {
        let length = self.long()?;
        self.take(length.try_into().map_err(|_| Problem::new(format!("{length} is no length")))?)
    }

    fn text(&mut self) -> Result<&'a str, Problem> {
        str::from_utf8(self.sized()?).map_err(|_| Problem::new("a string is not UTF-8"))
    }
}

fn of_bytes(bytes: &[u8], logical: Option<Logical>) -> Json {
    logical
        .and_then(|it| it.of_bytes(bytes))
        .unwrap_or_else(|| Json::Text(bytes.iter().copied().map(char::from).collect()))
}

/// JSON has no numbers for these three.
fn floating(text: String) -> Json {
    match &*text {
        "NaN" | "inf" | "-inf" => Json::Text(text.replace("inf", "Infinity")),
        _ => Json::Number(text),
    }
}
