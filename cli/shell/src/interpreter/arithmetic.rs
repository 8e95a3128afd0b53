//! Calculates the integer expressions of `$((...))` while it reads them.

use std::io;

use super::Shell;
use super::variables::name_in;
use crate::lack::unsupported;
use crate::limits::NESTED_SYNTAX;
use crate::syntax::Word;

/// The operators between two numbers. Those of a later level bind more tightly.
const LEVELS: [&[&str]; 6] =
    [&["||"], &["&&"], &["==", "!="], &["<=", ">=", "<", ">"], &["+", "-"], &["*", "/", "%"]];

impl Shell {
    pub(super) fn calculate_word(&mut self, expression: &Word) -> io::Result<i64> {
        let expression = self.expand_to_text(expression)?;
        self.calculate(&expression)
    }

    pub(super) fn calculate(&mut self, expression: &str) -> io::Result<i64> {
        if expression.trim().is_empty() {
            return Ok(0);
        }
        let mut calculation =
            Calculation { shell: self, rest: expression, may_assign: true, depth: 0 };
        match calculation.level(0) {
            Some(result) if calculation.rest.is_empty() => Ok(result),
            _ => Err(unsupported(&format!("the calculation '{expression}'"))),
        }
    }
}

struct Calculation<'a> {
    shell: &'a mut Shell,
    rest: &'a str,
    /// Both sides of `&&` and `||` are always calculated, so the right one must not change anything.
    may_assign: bool,
    /// How many operands are open.
    depth: usize,
}

impl Calculation<'_> {
    fn eat(&mut self, operators: &[&'static str]) -> Option<&'static str> {
        self.rest = self.rest.trim_start();
        let operator = operators.iter().find(|operator| self.rest.starts_with(**operator))?;
        self.rest = &self.rest[operator.len()..];
        Some(operator)
    }

    fn level(&mut self, level: usize) -> Option<i64> {
        let Some(operators) = LEVELS.get(level) else { return self.operand() };
        let mut left = self.level(level + 1)?;
        while let Some(operator) = self.eat(operators) {
            self.may_assign &= !matches!(operator, "&&" | "||");
            left = apply(left, operator, self.level(level + 1)?)?;
        }
        Some(left)
    }

    fn operand(&mut self) -> Option<i64> {
        if self.depth == NESTED_SYNTAX {
            return None;
        }
        self.depth += 1;
        let value = self.read_operand();
        self.depth -= 1;
        value
    }

    fn read_operand(&mut self) -> Option<i64> {
        let prefix = self.eat(&["++", "--", "(", "!", "-", "+"]);
        match prefix {
            Some("(") => return self.level(0).filter(|_| self.eat(&[")"]).is_some()),
            Some("!") => return apply(0, "==", self.operand()?),
            Some(sign @ ("-" | "+")) => return apply(0, sign, self.operand()?),
            _ => {}
        }
        let name = name_in(self.rest);
        self.rest = self.rest[name.len()..].trim_start();
        if name.chars().next()?.is_ascii_digit() {
            return number(name);
        }
        let value = number(&self.shell.variable(name).unwrap_or_default());
        if let Some(step) = prefix {
            return self.assign(name, apply(value?, &step[1..], 1)?);
        }
        if self.rest.starts_with("==") {
            return value;
        }
        let assigned = match self.eat(&["++", "--", "=", "+=", "-=", "*=", "/="]) {
            None => return value,
            Some(step @ ("++" | "--")) => {
                return self.assign(name, apply(value?, &step[1..], 1)?).and(value);
            }
            Some("=") => self.level(0)?,
            Some(operator) => apply(value?, &operator[..1], self.level(0)?)?,
        };
        self.assign(name, assigned)
    }

    fn assign(&mut self, name: &str, value: i64) -> Option<i64> {
        if !self.may_assign {
            return None;
        }
        self.shell.set_variable(name, &value.to_string()).ok()?;
        Some(value)
    }
}

fn number(text: &str) -> Option<i64> {
    match text.trim() {
        "" => Some(0),
        digits => i64::from_str_radix(digits, if digits.starts_with('0') { 8 } else { 10 }).ok(),
    }
}

fn apply(left: i64, operator: &str, right: i64) -> Option<i64> {
    Some(match operator {
        "+" => left.wrapping_add(right),
        "-" => left.wrapping_sub(right),
        "*" => left.wrapping_mul(right),
        "/" => left.checked_div(right)?,
        "%" => left.checked_rem(right)?,
        "||" => (left != 0 || right != 0).into(),
        "&&" => (left != 0 && right != 0).into(),
        "==" => (left == right).into(),
        "!=" => (left != right).into(),
        "<=" => (left <= right).into(),
        ">=" => (left >= right).into(),
        "<" => (left < right).into(),
        ">" => (left > right).into(),
        _ => return None,
    })
}
