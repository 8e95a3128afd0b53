//! Certificates from an issuer: joining by a token, the limits of its endpoint, and renewal.

mod endpoint;
mod hosts;
mod joining;
mod renewal;
