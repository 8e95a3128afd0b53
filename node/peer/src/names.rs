//! Resolves host names on separate threads.
//!
//! A name server that does not respond blocks a thread for a minute. The threads that write the
//! quorum's log must never wait for that, so each name has its own thread, and only one: concurrent
//! requests for the same name share the result.

use std::collections::BTreeMap;
use std::io::{Error, ErrorKind, Result};
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, PoisonError};

use kraft_base::limits::LOOK_UPS;
use tokio::sync::watch;

/// The look-ups in progress.
static NAMES: Names = Names::new(|host| kraft_platform::resolve(host, 0));

/// The addresses of a host, or why there are none.
type Found = std::result::Result<Arc<[SocketAddr]>, Arc<str>>;

struct Names {
    resolve: fn(&str) -> Result<Vec<SocketAddr>>,
    under_way: Mutex<BTreeMap<String, watch::Receiver<Option<Found>>>>,
}

/// The addresses of `host`, in the order in which they should be tried.
///
/// # Errors
/// The host has no address, or there are too many look-ups.
pub(super) async fn look_up(host: &str, port: u16) -> Result<Vec<SocketAddr>> {
    if let Some(found) = kraft_platform::stand_in::route(host, port) {
        return Ok(vec![found?]);
    }
    if let Ok(address) = host.parse::<IpAddr>() {
        return Ok(vec![SocketAddr::new(address, port)]);
    }
    let found = NAMES.look_up(host).await?;
    Ok(found.iter().map(|address| with_port(*address, port)).collect())
}

fn with_port(mut address: SocketAddr, port: u16) -> SocketAddr {
    address.set_port(port);
    address
}

impl Names {
    const fn new(resolve: fn(&str) -> Result<Vec<SocketAddr>>) -> Names {
        Names { resolve, under_way: Mutex::new(BTreeMap::new()) }
    }

    async fn look_up(&'static self, host: &str) -> Result<Arc<[SocketAddr]>> {
        let mut asked = self.ask(host)?;
        let found = asked.wait_for(Option::is_some).await.map(|found| found.clone());
        match found {
            Ok(Some(Ok(addresses))) => Ok(addresses),
            Ok(Some(Err(reason))) => Err(Error::new(ErrorKind::NotFound, reason.to_string())),
            Ok(None) | Err(_) => Err(Error::other("the name was not looked up to the end")),
        }
    }

    /// The look-up in progress, or a new one.
    fn ask(&'static self, host: &str) -> Result<watch::Receiver<Option<Found>>> {
        let mut under_way = self.under_way.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(asked) = under_way.get(host) {
            return Ok(asked.clone());
        }
        if under_way.len() >= LOOK_UPS {
            return Err(Error::other(format!("{LOOK_UPS} names are being looked up already")));
        }
        let (answer, asked) = watch::channel(None);
        let name = host.to_owned();
        // The lock is held until the name is inserted, so that the thread finds it.
        std::thread::Builder::new().name("look-up".to_owned()).spawn(move || {
            let found = (self.resolve)(&name);
            self.under_way.lock().unwrap_or_else(PoisonError::into_inner).remove(&name);
            answer
                .send_replace(Some(found.map(Arc::from).map_err(|error| error.to_string().into())));
        })?;
        under_way.insert(host.to_owned(), asked.clone());
        Ok(asked)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::sync::mpsc;

    use super::*;

    static ASKED: AtomicUsize = AtomicUsize::new(0);
    /// The response of a name server that waits for the test.
    static SERVER: Mutex<Option<mpsc::Receiver<()>>> = Mutex::new(None);

    static SLOW: Names = Names::new(|_| {
        ASKED.fetch_add(1, Ordering::Relaxed);
        let server = SERVER.lock().expect("one thread asks").take();
        server.expect("it is asked once").recv().expect("the test lets it answer");
        Ok(vec![SocketAddr::from(([10, 0, 0, 1], 0))])
    });

    #[test]
    fn a_slow_look_up_blocks_no_disk_thread_and_is_shared() {
        let (answer, server) = mpsc::channel();
        *SERVER.lock().expect("no thread has panicked") = Some(server);
        let runtime = tokio::runtime::Builder::new_current_thread().max_blocking_threads(1).build();
        runtime.expect("a runtime of one thread").block_on(async {
            let mut asked =
                [(); 2].map(|()| SLOW.ask("kafka-1").expect("there is a thread for it"));
            let flushed = tokio::task::spawn_blocking(|| "flushed").await;
            assert_eq!(flushed.expect("there is a thread for it"), "flushed");
            assert!(asked.iter().all(|asked| asked.borrow().is_none()));
            answer.send(()).expect("the name server is being asked");
            for asked in &mut asked {
                let found =
                    asked.wait_for(Option::is_some).await.expect("it is looked up to the end");
                assert!(matches!(&*found, Some(Ok(_))), "{found:?}");
            }
        });
        assert_eq!(ASKED.load(Ordering::Relaxed), 1);
    }

    #[tokio::test]
    async fn an_address_needs_no_look_up() {
        let found = look_up("::1", 9092).await.expect("an address");
        assert_eq!(found, [SocketAddr::from(([0, 0, 0, 0, 0, 0, 0, 1], 9092))]);
    }
}
