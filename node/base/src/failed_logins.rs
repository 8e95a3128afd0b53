//! Delays after failed logins, so that nobody can try many passwords (KIP-306).

use std::collections::HashMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

/// The delay doubles with each failure from the same address, up to this factor. Clients wait for some seconds.
const MOST: u32 = 16;

/// Failures are forgotten after this time.
const MEMORY: Duration = Duration::from_secs(60);

/// Addresses with a failure that are remembered. If there are more, the first delay applies.
const ADDRESSES: usize = 10_000;

/// A log line for each address is written at most this often.
const LOG: Duration = Duration::from_secs(1);

/// The failed logins of a node's clients by address.
#[derive(Clone, Debug)]
pub struct FailedLogins {
    /// `connection.failed.authentication.delay.ms`
    delay: Duration,
    addresses: Arc<Mutex<HashMap<IpAddr, Failures>>>,
}

#[derive(Clone, Copy, Debug)]
struct Failures {
    factor: u32,
    last: Instant,
    logged: Instant,
    /// Failures since the last log line.
    unlogged: u32,
}

/// The consequence of a failed login.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Consequence {
    /// How long the client waits for the answer.
    pub delay: Duration,
    /// If the failure must be logged: the number of failures since the last log line.
    pub logged: Option<u32>,
}

impl FailedLogins {
    pub fn new(delay: Duration) -> FailedLogins {
        FailedLogins { delay, addresses: Arc::default() }
    }

    /// Counts a failed login from the address.
    pub fn count(&self, address: IpAddr, now: Instant) -> Consequence {
        let address = network(address);
        let mut addresses = self.addresses.lock().unwrap_or_else(PoisonError::into_inner);
        let is_recent = |failures: &Failures| now.duration_since(failures.last) < MEMORY;
        if addresses.len() >= ADDRESSES && !addresses.contains_key(&address) {
            addresses.retain(|_, failures| is_recent(failures));
            if addresses.len() >= ADDRESSES {
                return Consequence { delay: self.delay, logged: None };
            }
        }
        let known = addresses.get(&address).copied().filter(is_recent);
        let new = match known {
            Some(Failures { factor, logged, unlogged, .. }) => {
                let factor = (factor * 2).min(MOST);
                Failures { factor, last: now, logged, unlogged: unlogged + 1 }
            }
            None => Failures { factor: 1, last: now, logged: now, unlogged: 1 },
        };
        let is_due = known.is_none() || now.duration_since(new.logged) >= LOG;
        let logged = is_due.then_some(new.unlogged);
        let kept = if is_due { Failures { logged: now, unlogged: 0, ..new } } else { new };
        addresses.insert(address, kept);
        Consequence { delay: self.delay * new.factor, logged }
    }
}

/// A client with IPv6 usually has a whole /64, and so 2^64 addresses. They count as one.
pub fn network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into(),
        address => address,
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    #[test]
    fn each_failure_from_an_address_doubles_its_delay() {
        let failures = FailedLogins::new(Duration::from_millis(100));
        let address = |last| IpAddr::V4(Ipv4Addr::new(10, 0, 0, last));
        let start = Instant::now();
        let count = |last, millis| {
            let counted = failures.count(address(last), start + Duration::from_millis(millis));
            (counted.delay.as_millis(), counted.logged)
        };
        assert_eq!(count(1, 0), (100, Some(1)));
        assert_eq!(count(1, 100), (200, None));
        assert_eq!(count(2, 100), (100, Some(1)), "another address");
        assert_eq!(count(1, 1_100), (400, Some(2)));
        for _ in 0..10 {
            count(1, 1_200);
        }
        assert_eq!(count(1, 1_300), (1_600, None));
        assert_eq!(count(1, 70_000), (100, Some(1)), "after a minute");
    }

    #[test]
    fn addresses_of_one_network_count_together() {
        let failures = FailedLogins::new(Duration::from_millis(100));
        let now = Instant::now();
        let count = |address: &str| {
            failures.count(address.parse().expect("an address"), now).delay.as_millis()
        };
        assert_eq!(count("2001:db8::1"), 100);
        assert_eq!(count("2001:db8::ffff:1"), 200);
        assert_eq!(count("2001:db8:0:1::1"), 100, "another network");
    }
}
