//! A broker limits the memory of what waits for a commit, for each group and transactional id. It
//! relies on the coordinator for the names and the sizes, so the models of coordinators judge them.

use std::hash::{Hash, Hasher};

use kraft_model::Rules;
use kraft_model::coordinator::{Coordinator, Effect, Event, Service};

/// The part of a response that needs no charge: single values, and names from its request.
const FREE_BYTES: usize = 256;

/// Steps the coordinator.
///
/// # Errors
/// The wrong charge, in words.
pub(crate) fn step<S: Service, R: Rules>(
    machine: &mut Coordinator<S, R>,
    event: Event<S>,
    fx: &mut Vec<Effect<S>>,
) -> Result<(), String> {
    let asked = match &event {
        Event::Request { id, request, .. } => Some((*id, S::owner(request).map(str::to_owned))),
        _ => None,
    };
    machine.step(event, fx);
    let owner = asked.as_ref().and_then(|(_, owner)| owner.as_deref());
    fx.iter().try_for_each(|effect| judge(owner, effect))?;
    let Some((id, _)) = asked else { return Ok(()) };
    let is_last = machine.held_back().last() == Some(id);
    match machine.waiting_response(id) {
        Some(_) if !is_last => Err(format!("request {id} is charged for another response")),
        Some(response) => judge_response::<S>(response),
        None if is_last => Err(format!("the response to request {id} waits without a charge")),
        None => Ok(()),
    }
}

/// Records are charged to the name for which their request was admitted, and responses by their contents.
fn judge<S: Service>(owner: Option<&str>, effect: &Effect<S>) -> Result<(), String> {
    match effect {
        Effect::Append { records, .. } => {
            let mut charged = records.iter().map(S::record_owner);
            match charged.find(|it| owner.is_some() && *it != owner) {
                Some(other) => Err(format!("a record for {owner:?} is charged to {other:?}")),
                None => Ok(()),
            }
        }
        Effect::Reply { response, .. } => judge_response::<S>(response),
        _ => Ok(()),
    }
}

fn judge_response<S: Service>(response: &S::Response) -> Result<(), String> {
    let (contents, charged) = (bytes_in(response), S::response_bytes(response));
    let words = || format!("a response with {contents} bytes is charged {charged}");
    is_fair(charged, contents).then_some(()).ok_or_else(words)
}

/// Structs take more memory than their contents.
fn is_fair(charged: usize, contents: usize) -> bool {
    ((contents / 2).saturating_sub(FREE_BYTES)..=32 * contents).contains(&charged)
}

/// A hasher sees each byte of a value.
fn bytes_in(value: &impl Hash) -> usize {
    struct Counter(usize);
    impl Hasher for Counter {
        fn write(&mut self, bytes: &[u8]) {
            self.0 += bytes.len();
        }

        /// The variant of an enum.
        fn write_isize(&mut self, _: isize) {
            self.0 += 1;
        }

        fn finish(&self) -> u64 {
            self.0 as u64
        }
    }
    let mut counter = Counter(0);
    value.hash(&mut counter);
    counter.0
}

#[cfg(test)]
mod tests {
    use kraft_model::Offset;
    use kraft_model::group::{Effect, Record};

    use super::{bytes_in, is_fair, judge};

    #[test]
    fn a_record_of_another_group_is_detected() {
        let records = vec![Record::Group { group: "g".to_owned(), metadata: None }];
        let append = Effect::Append { base: Offset::ZERO, records };
        assert_eq!(judge(Some("g"), &append), Ok(()));
        assert!(judge(Some("h"), &append).is_err());
    }

    #[test]
    fn a_charge_must_fit_the_contents() {
        let contents = bytes_in(&vec![Ok::<u8, u8>(0); 1_000]);
        assert_eq!(contents, 2_008);
        assert_eq!([0, 2_000, 1 << 20].map(|it| is_fair(it, contents)), [false, true, false]);
    }
}
