//! Where logs are on a disk, and what they use of it: directories, open files and space.
//!
//! | file | job |
//! |---|---|
//! | `log_path` | the path of a log's directory, which may be renamed while jobs use it |
//! | `dir_suffix` | the names of directories that are no partition's any more, such as `-stray` |
//! | `open_files` | keeps a limited number of the files of segments open |
//! | `free_space` | makes sure at a start that the disks have free space |

pub(crate) mod dir_suffix;
pub(crate) mod free_space;
pub(crate) mod log_path;
pub(crate) mod open_files;
