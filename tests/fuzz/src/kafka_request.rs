//! Arbitrary bytes as a client's request. Decoding returns an error or a request; it does not
//! panic, and takes no more memory than a small multiple of the input.
#![no_main]

use std::alloc::System;

use bytes::Bytes;
use cap::Cap;
use libfuzzer_sys::fuzz_target;

#[global_allocator]
static ALLOCATOR: Cap<System> = Cap::new(System, usize::MAX);

fuzz_target!(|bytes: &[u8]| {
    let mut frame = Bytes::copy_from_slice(bytes);
    let bound = ALLOCATOR.allocated() + 256 * bytes.len() + (1 << 20);
    ALLOCATOR.set_limit(bound).expect("the limit is above what is in use");
    // Both results are valid.
    let _ = kraft_protocol::decode_request(&mut frame);
    ALLOCATOR.set_limit(usize::MAX).expect("no limit");
});
