//! The values of `error_code`. Those with five digits are Confluent's, and begin with their HTTP status.
//! The others are just that status.

pub(crate) const BAD_REQUEST: u32 = 400;
pub(crate) const NOT_FOUND: u32 = 404;
pub(crate) const METHOD_NOT_ALLOWED: u32 = 405;
pub(crate) const INCOMPATIBLE_SCHEMA: u32 = 409;
pub(crate) const UNSUPPORTED_MEDIA_TYPE: u32 = 415;
pub(crate) const MISDIRECTED_REQUEST: u32 = 421;
pub(crate) const UNPROCESSABLE_BODY: u32 = 422;
pub(crate) const INTERNAL_SERVER_ERROR: u32 = 500;

pub(crate) const USER_DENIED: u32 = 40301;

pub(crate) const SUBJECT_NOT_FOUND: u32 = 40401;
pub(crate) const VERSION_NOT_FOUND: u32 = 40402;
pub(crate) const SCHEMA_NOT_FOUND: u32 = 40403;
pub(crate) const SUBJECT_SOFT_DELETED: u32 = 40404;
pub(crate) const SUBJECT_NOT_SOFT_DELETED: u32 = 40405;
pub(crate) const VERSION_SOFT_DELETED: u32 = 40406;
pub(crate) const VERSION_NOT_SOFT_DELETED: u32 = 40407;
pub(crate) const SUBJECT_COMPATIBILITY_NOT_CONFIGURED: u32 = 40408;
pub(crate) const SUBJECT_MODE_NOT_CONFIGURED: u32 = 40409;

pub(crate) const INVALID_SCHEMA: u32 = 42201;
pub(crate) const INVALID_VERSION: u32 = 42202;
pub(crate) const INVALID_COMPATIBILITY_LEVEL: u32 = 42203;
pub(crate) const INVALID_MODE: u32 = 42204;
pub(crate) const OPERATION_NOT_PERMITTED: u32 = 42205;
pub(crate) const REFERENCE_EXISTS: u32 = 42206;
pub(crate) const INVALID_SUBJECT: u32 = 42208;
pub(crate) const SCHEMA_TOO_LARGE: u32 = 42209;
pub(crate) const CONTEXT_NOT_EMPTY: u32 = 42211;

pub(crate) const STORE_ERROR: u32 = 50001;
pub(crate) const OPERATION_TIMEOUT: u32 = 50002;
pub(crate) const UNKNOWN_LEADER: u32 = 50004;
