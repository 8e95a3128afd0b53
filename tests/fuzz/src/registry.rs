//! Arbitrary lines as requests to the schema registry (`METHOD TARGET BODY`) and as records of another one (`KEY<tab>VALUE`).
//! Nothing panics, no response is a 5xx, and kraft reads its own records as it has meant them.
#![no_main]

use kraft_base::registry::ApiRequest;
use kraft_model::Shipped;
use kraft_model::coordinator::Fold;
use kraft_model::schemas::Registry;
use kraft_registry::api::{Parser, Plan, plan};
use kraft_registry::codec;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let (mut registry, parser) = (Registry::default(), Parser::default());
    for line in String::from_utf8_lossy(bytes).lines() {
        if let Some((key, value)) = line.split_once('\t') {
            let value = Some(value.as_bytes()).filter(|it| !it.is_empty());
            if let Ok(record) = codec::decode(registry.end(), key.as_bytes(), value) {
                let Ok(()) = registry.replay(registry.end(), &record);
            }
            continue;
        }
        let mut words = line.splitn(3, ' ');
        let [method, target, body] = [(); 3].map(|()| words.next().unwrap_or_default().to_owned());
        match plan(&registry, &ApiRequest { method, target, body: body.into() }, &parser) {
            Plan::Lasting(response) | Plan::Current(response) => assert!(response.status < 500),
            Plan::Change(change, _) => {
                for record in registry.decide(&change, Shipped).expect("it was tried").records {
                    let (key, value) = codec::encode(&record);
                    let read = codec::decode(registry.end(), &key, value.as_deref());
                    assert_eq!(read.as_ref(), Ok(&record));
                    let Ok(()) = registry.replay(registry.end(), &record);
                }
            }
        }
    }
});
