//! The user's named clusters, in `~/.config/kraft`: their `profiles`, and the `ids` by which a
//! cluster is recognised at other addresses.

mod ids;
mod profiles;

pub use self::ids::{forget_id, known_id, protect_ids, protector_of};
pub(crate) use self::profiles::comparable;
pub use self::profiles::{
    Profile, follow_profiles, is_plain, names, path_of, protect_addresses, save,
};
