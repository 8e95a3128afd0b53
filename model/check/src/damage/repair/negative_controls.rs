//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::Bug;
use kraft_model::repair::Remedy;

use super::invariants::{COMPLETE, CORRECTED, GIVEN_UP, LAST_RESORT, PROMPT, SOUND};
use super::state::{END, Offsets, Own, Peer, State, Taken};
use super::{HOLES, OLDER_COPIES, RepairModel};
use crate::negative_control::{by_bug, in_model, in_state, invariants_of, negative_controls};

/// The search ends like this, although another replica has the damaged record.
fn ends_with(remedy: Remedy) -> impl FnOnce(&mut State) {
    move |state| {
        state.own =
            Own { holes: Offsets(1), high_watermark: END, is_alone: false, allows_loss: true };
        state.peers.push(Peer { records: Offsets(1), is_older: false });
        state.has_wrong_epochs = remedy == Remedy::CorrectEpochs;
        state.remedy = Some(remedy);
    }
}

fn takes_spoiled_record(state: &mut State) {
    ends_with(Remedy::Write)(state);
    state.patch.push(Taken { offset: 0, is_intact: false, is_older: false });
}

negative_controls! {
    invariants_of(&HOLES);

    a_needless_loss_is_detected: GIVEN_UP => in_state(HOLES, ends_with(Remedy::GiveUp)),
    a_guessed_epoch_is_detected: CORRECTED => in_state(HOLES, ends_with(Remedy::CorrectEpochs)),
    a_needless_older_copy_is_detected: LAST_RESORT => by_bug(Bug::OldCopyContinues, OLDER_COPIES),
    a_spoiled_record_is_detected: SOUND => in_state(HOLES, takes_spoiled_record),
    a_record_that_is_left_out_is_detected: COMPLETE => in_state(HOLES, ends_with(Remedy::Write)),
    a_needless_wait_is_detected: PROMPT => in_state(HOLES, ends_with(Remedy::Wait)),
    /// This is a known gap of the shipped machine, which D9 describes.
    records_behind_one_that_nobody_has_are_given_up:
        GIVEN_UP => in_model(RepairModel { has_hidden_records: true, ..HOLES }),
    /// This is the other known gap.
    records_of_an_older_copy_that_is_not_asked_last_are_given_up:
        GIVEN_UP => in_model(RepairModel { has_early_older_copy: true, ..OLDER_COPIES }),
}
