//! Regular expressions of clients, which brokers match with the names of topics (KIP-848) and transactional ids.
//!
//! A short expression can have a huge automaton. So only the transitions that the names need are computed, and
//! their number is limited.

use std::collections::BTreeSet;
use std::fmt::Display;

use kraft_base::limits::{TOPIC_PATTERN_BYTES, TOPIC_PATTERN_LENGTH, TOPIC_PATTERN_STEPS};
use kraft_model::ErrorCode;
use kraft_model::metadata::Refusal;
use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::nfa::thompson::{self, WhichCaptures};
use regex_automata::util::syntax;
use regex_automata::{Anchored, Input};
use regex_syntax::hir::{Class, ClassUnicode, ClassUnicodeRange, Hir, HirKind, Look, Repetition};

use super::re2;

/// The names that match the expression. This can take a second: run it by `Call::compute`. Pass only names that the client
/// may see, because the error depends on them.
///
/// # Errors
/// INVALID_REGULAR_EXPRESSION, also if the expression needs too much memory or time.
pub(crate) fn matching(pattern: &str, names: Vec<String>) -> Result<BTreeSet<String>, Refusal> {
    let is_ascii = names.iter().all(|name| name.is_ascii());
    let (mut pattern, mut found) = (TopicPattern::new(pattern, is_ascii)?, BTreeSet::new());
    for name in names {
        if pattern.matches(&name)? {
            found.insert(name);
        }
    }
    Ok(found)
}

/// A regular expression for whole names. Its syntax is that of RE2.
struct TopicPattern {
    automaton: DFA,
    cache: Cache,
    /// The number of transitions that may still be computed.
    transitions_left: usize,
}

fn invalid(reason: impl Display) -> Refusal {
    Refusal::new(ErrorCode::InvalidRegularExpression, reason.to_string())
}

/// The expression with classes that are cut down to ASCII. One copy of `\pL` has hundreds of states otherwise.
fn only_ascii(expression: Hir) -> Hir {
    let all = |parts: Vec<Hir>| parts.into_iter().map(only_ascii).collect();
    match expression.into_kind() {
        HirKind::Class(Class::Unicode(mut class)) => {
            class.intersect(&ClassUnicode::new([ClassUnicodeRange::new('\0', '\x7f')]));
            Hir::class(Class::Unicode(class))
        }
        HirKind::Class(class) => Hir::class(class),
        HirKind::Repetition(repeated) => {
            Hir::repetition(Repetition { sub: Box::new(only_ascii(*repeated.sub)), ..repeated })
        }
        HirKind::Capture(group) => only_ascii(*group.sub),
        HirKind::Concat(parts) => Hir::concat(all(parts)),
        HirKind::Alternation(parts) => Hir::alternation(all(parts)),
        HirKind::Literal(literal) => Hir::literal(literal.0),
        HirKind::Look(look) => Hir::look(look),
        HirKind::Empty => Hir::empty(),
    }
}

impl TopicPattern {
    /// The automaton for names in ASCII is much smaller.
    fn new(pattern: &str, is_for_ascii: bool) -> Result<TopicPattern, Refusal> {
        if pattern.len() > TOPIC_PATTERN_LENGTH {
            return Err(invalid(format!(
                "the expression has more than {TOPIC_PATTERN_LENGTH} bytes"
            )));
        }
        let pattern = re2::translate(pattern).map_err(invalid)?;
        let bytes = syntax::Config::new().unicode(false).utf8(false);
        let is_plain = is_for_ascii && syntax::parse_with(&pattern, &bytes).is_ok();
        let syntax = bytes.unicode(!is_plain);
        let parsed = syntax::parse_with(&pattern, &syntax)
            .map_err(|_| invalid("an unknown class, or too many nested groups"))?;
        let parsed = if is_for_ascii { only_ascii(parsed) } else { parsed };
        let whole = Hir::concat(vec![parsed, Hir::look(Look::End)]);
        let config = thompson::Config::new().utf8(false).which_captures(WhichCaptures::None);
        let config = config.nfa_size_limit(Some(TOPIC_PATTERN_BYTES));
        let nfa = thompson::Compiler::new().configure(config).build_from_hir(&whole).ok();
        let automaton = nfa.and_then(|nfa| DFA::builder().build_from_nfa(nfa).ok());
        let automaton = automaton.ok_or_else(|| invalid("the expression is too large"))?;
        // A transition visits each state of the expression at most once.
        let transitions_left = TOPIC_PATTERN_STEPS / automaton.get_nfa().states().len().max(1);
        Ok(TopicPattern { cache: automaton.create_cache(), automaton, transitions_left })
    }

    /// Fails if this name and the earlier ones take too long.
    fn matches(&mut self, name: &str) -> Result<bool, Refusal> {
        let TopicPattern { automaton, cache, transitions_left } = self;
        let input = Input::new(name).anchored(Anchored::Yes);
        let mut state = automaton.start_state_forward(cache, &input).map_err(invalid)?;
        for byte in name.bytes() {
            if state.is_dead() {
                return Ok(false);
            }
            if state.is_tagged() || automaton.next_state_untagged(cache, state, byte).is_unknown() {
                let left = transitions_left.checked_sub(1);
                *transitions_left = left.ok_or_else(|| invalid("the expression is too complex"))?;
            }
            state = automaton.next_state(cache, state, byte).map_err(invalid)?;
        }
        Ok(automaton.next_eoi_state(cache, state).map_err(invalid)?.is_match())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn matching(pattern: &str) -> Vec<&'static str> {
        let topics = ["orders", "orders-eu", "payments", "order"];
        let found = super::matching(pattern, topics.map(str::to_owned).into()).expect("valid");
        topics.into_iter().filter(|topic| found.contains(*topic)).collect()
    }

    #[test]
    fn a_pattern_is_for_whole_names() {
        assert_eq!(matching("order"), ["order"]);
        assert_eq!(matching("^order.*"), ["orders", "orders-eu", "order"]);
        assert_eq!(matching("order|order(s|s-eu)$"), ["orders", "orders-eu", "order"]);
        assert_eq!(matching("[a-p]+s"), Vec::<&str>::new());
        assert_eq!(matching(r"\w+"), ["orders", "payments", "order"]);
    }

    #[test]
    fn the_grammar_is_that_of_re2() {
        assert_eq!(matching(r"\Qorders-eu\E|\Qorder"), ["orders-eu", "order"]);
        assert_eq!(matching(r"[\w-.]{9}"), ["orders-eu"]);
        assert_eq!(matching(r"(?i:ORDER)\163?|a{,3}|a{"), ["orders", "order"]);
        assert_eq!(matching(r"(?P<all>[[:lower:]]{5,6}?)|[]&&]"), ["orders", "order"]);
        assert_eq!(matching(r"\pL+\PL\p{^Greek}+"), ["orders-eu"]);
        for pattern in [
            "a**",
            "a*+",
            "a{1001}",
            "a{2,1}",
            "(?x)a",
            "(?=a)",
            r"\Z",
            "[b-a]",
            "[a",
            "*",
            r"\p{Nothing}",
            r"\p{Alpha}",
        ] {
            assert!(super::matching(pattern, Vec::new()).is_err(), "{pattern}");
        }
        let found = super::matching("caf.", vec!["café".to_owned()]);
        assert_eq!(found.map(|found| found.len()), Ok(1));
    }

    #[test]
    fn classes_of_unicode_can_be_repeated_as_often_as_a_name_is_long() {
        assert_eq!(matching(r"^\pL{6,20}"), ["orders", "payments"]);
        assert_eq!(matching(r"[\pL\pN._-]{9,249}"), ["orders-eu"]);
    }

    #[test]
    fn a_pattern_that_is_invalid_or_too_large_is_refused() {
        let long = format!("[{}]", "a".repeat(TOPIC_PATTERN_LENGTH));
        for pattern in ["(", "a)|(b", r"(a)\1", "(?:a{1000}){1000}", &long] {
            let refused = TopicPattern::new(pattern, true).err().map(|refusal| refusal.code);
            assert_eq!(refused, Some(ErrorCode::InvalidRegularExpression), "{pattern}");
        }
    }

    #[test]
    fn a_pattern_with_a_huge_automaton_is_refused_when_the_names_need_too_much_of_it() {
        let mut pattern =
            TopicPattern::new("[ab]*a[ab]{30}|(c{1000}){5}", true).expect("a short expression");
        let mut random = fastrand::Rng::with_seed(1);
        let mut name =
            || (0..249).map(|_| if random.bool() { 'a' } else { 'b' }).collect::<String>();
        let matched = (0..1_000).take_while(|_| pattern.matches(&name()).is_ok()).count();
        assert!((100..1_000).contains(&matched), "{matched} names were matched");
    }

    #[test]
    fn a_list_of_200_topics_is_matched_with_100_000() {
        let name = |number: usize| format!("team-{}.events-{number}", number % 50);
        let list: Vec<String> = (0..200).map(name).collect();
        let mut pattern = TopicPattern::new(&list.join("|"), true).expect("a short expression");
        let matching =
            (0..100_000).filter(|&number| pattern.matches(&name(number)).expect("simple"));
        assert_eq!(matching.count(), 200);
    }
}
