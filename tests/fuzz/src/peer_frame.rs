//! Arbitrary bytes as a frame from a peer. Decoding returns an error or a message; it does not
//! panic, and takes no more memory than a small multiple of the input.
#![no_main]

use std::alloc::System;

use cap::Cap;
use libfuzzer_sys::fuzz_target;

#[global_allocator]
static ALLOCATOR: Cap<System> = Cap::new(System, usize::MAX);

fuzz_target!(|bytes: &[u8]| {
    let before = ALLOCATOR.allocated();
    // serde reserves at most 1 MiB for the declared length of a collection.
    let bound = before + 16 * bytes.len() + (4 << 20);
    ALLOCATOR.set_limit(bound).expect("the limit is above what is in use");
    let message = kraft_peer::decode_frame(bytes);
    ALLOCATOR.set_limit(usize::MAX).expect("no limit");
    if let Ok(message) = message {
        let encoded = kraft_peer::encode_message(message.clone()).expect("what was decoded");
        let again = kraft_peer::decode_frame(&encoded).expect("what was just encoded");
        assert_eq!(message, again);
    }
});
