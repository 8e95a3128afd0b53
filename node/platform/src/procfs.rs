//! What Linux tells of processes, their threads and their TCP sockets in `/proc`.

use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

/// Some fields of a process's `stat`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Stat {
    /// Such as `R`, `T` for a paused process, or `Z` for one that has ended.
    pub state: char,
    pub parent: u32,
    pub group: u32,
    /// In clock ticks since the machine has started.
    pub start_time: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TcpSocket {
    /// 0 when its process has closed it.
    pub inode: u64,
    pub uid: u32,
    pub local: SocketAddr,
    pub peer: Option<SocketAddr>,
    pub listens: bool,
}

/// A thread of this process, which other threads can ask about.
#[derive(Debug)]
pub struct Thread(PathBuf);

impl Thread {
    pub fn current() -> io::Result<Thread> {
        Ok(Thread(Path::new("/proc").join(fs::read_link("/proc/thread-self")?)))
    }

    /// For how long the thread could have run, but all processors were taken. Not every kernel counts this.
    pub fn time_in_run_queue(&self) -> Option<Duration> {
        parse_run_queue(&fs::read_to_string(self.0.join("schedstat")).ok()?)
    }
}

/// The fields are nanoseconds on a processor, nanoseconds in the run queue, and the number of time slices.
fn parse_run_queue(schedstat: &str) -> Option<Duration> {
    Some(Duration::from_nanos(schedstat.split_whitespace().nth(1)?.parse().ok()?))
}

pub fn pids() -> io::Result<Vec<u32>> {
    let mut pids = Vec::new();
    for entry in fs::read_dir("/proc")? {
        pids.extend(entry?.file_name().to_string_lossy().parse::<u32>());
    }
    Ok(pids)
}

/// The error names the file.
pub fn stat(pid: u32) -> Result<Stat, String> {
    // qemu-user makes up `/proc/PID/stat` for a process itself, with another start time than others see.
    let path = format!("/proc/{pid}/task/{pid}/stat");
    let stat = fs::read(&path).map_err(|error| format!("cannot read {path}: {error}"))?;
    parse_stat(&String::from_utf8_lossy(&stat)).ok_or_else(|| format!("{path} has an unknown form"))
}

/// The name in parentheses may hold anything, parentheses too.
fn parse_stat(stat: &str) -> Option<Stat> {
    let mut fields = stat.rsplit_once(')')?.1.split_whitespace();
    Some(Stat {
        state: fields.next()?.chars().next()?,
        parent: fields.next()?.parse().ok()?,
        group: fields.next()?.parse().ok()?,
        // The group is field 5, and this one is field 22.
        start_time: fields.nth(16)?.parse().ok()?,
    })
}

/// Returns none for a process that has ended, or belongs to another user.
pub fn socket_inodes(pid: u32) -> Vec<u64> {
    let inode = |file: fs::DirEntry| {
        let target = fs::read_link(file.path()).ok()?;
        target.to_str()?.strip_prefix("socket:[")?.strip_suffix(']')?.parse().ok()
    };
    let files = fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
    files.filter_map(inode).collect()
}

pub fn tcp_sockets() -> io::Result<Vec<TcpSocket>> {
    // A kernel without IPv6 lacks the second table.
    let tables = [
        fs::read_to_string("/proc/net/tcp")?,
        fs::read_to_string("/proc/net/tcp6").unwrap_or_default(),
    ];
    Ok(tables.iter().flat_map(|table| table.lines()).filter_map(parse_socket).collect())
}

fn parse_socket(line: &str) -> Option<TcpSocket> {
    const LISTEN: &str = "0A";
    let fields = Vec::from_iter(line.split_ascii_whitespace());
    let [_, local, peer, state, _, _, _, uid, _, inode, ..] = fields[..] else { return None };
    Some(TcpSocket {
        inode: inode.parse().ok()?,
        uid: uid.parse().ok()?,
        local: parse_address(local)?,
        peer: parse_address(peer).filter(|peer| peer.port() != 0),
        listens: state == LISTEN,
    })
}

/// Reads `0100007F:1538`. The address consists of 32-bit words in the machine's own byte order.
fn parse_address(text: &str) -> Option<SocketAddr> {
    let (words, port) = text.split_once(':')?;
    let mut bytes = Vec::new();
    for start in (0..words.len()).step_by(8) {
        bytes.extend(u32::from_str_radix(words.get(start..start + 8)?, 16).ok()?.to_ne_bytes());
    }
    let address = match <[u8; 4]>::try_from(&bytes[..]) {
        Ok(short) => IpAddr::from(short),
        Err(_) => IpAddr::from(<[u8; 16]>::try_from(&bytes[..]).ok()?).to_canonical(),
    };
    Some(SocketAddr::new(address, u16::from_str_radix(port, 16).ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_in_the_run_queue_is_the_second_field() {
        assert_eq!(parse_run_queue("5000 2000000 7\n"), Some(Duration::from_millis(2)));
        assert_eq!(parse_run_queue(""), None);
    }

    #[test]
    fn the_name_of_a_program_does_not_shift_the_fields() {
        let stat = "7 (a) S (b) T 1 2 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 4711 23";
        assert_eq!(
            parse_stat(stat),
            Some(Stat { state: 'T', parent: 1, group: 2, start_time: 4711 })
        );
        assert_eq!(parse_stat("7 (cut) S 1 2"), None);
    }
}
