//! The program `kraft` from outside: its command line, and the variables, files and images of others that it understands.
//! These are one test program, so that their waits overlap.

mod command_line;
mod from_environment;
mod java_files;
#[cfg(feature = "checker")]
mod model_checking;
mod other_images;
