//! `kraft check`, `kraft durability` and `kraft sim` in a build without the feature `checker`.

use kraft_output::Failure;

pub type CheckArgs = Ignored;
pub type DurabilityArgs = Ignored;
pub type SimArgs = Ignored;

#[derive(clap::Args, Debug)]
pub struct Ignored {
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, hide = true)]
    _arguments: Vec<String>,
}

pub fn run(_: &Ignored) -> Result<(), Failure> {
    Err(Failure::new("this kraft has no model checker")
        .because("it was built without the feature 'checker'")
        .next("install it again, without --no-default-features"))
}
