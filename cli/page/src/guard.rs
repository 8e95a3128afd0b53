//! Which requests the page's server refuses. It listens only at a loopback address, but other sites in the
//! same browser can send requests there too.

use std::net::SocketAddr;

use hyper::header::{HOST, HeaderMap, HeaderValue};
use hyper::{Method, StatusCode};
use kraft_base::http::host::HostName;
use kraft_platform::procfs::TcpSocket;
use subtle::ConstantTimeEq;

/// The page sends its token in this header, which other sites cannot do.
pub(crate) const TOKEN: &str = "x-kraft-token";

type Refusal = (StatusCode, &'static str);

/// The rest of a path that begins with the secret, if there is one. Other users of the machine do not know it.
pub(crate) fn behind_secret<'a>(path: &'a str, secret: Option<&str>) -> Result<&'a str, Refusal> {
    let Some(secret) = secret else { return Ok(path) };
    let split = path.get(1..).and_then(|path| path.split_at_checked(secret.len()));
    match split {
        Some((sent, rest)) if bool::from(sent.as_bytes().ct_eq(secret.as_bytes())) => Ok(rest),
        _ => Err((StatusCode::FORBIDDEN, "open the whole address that 'kraft ui' has printed")),
    }
}

/// Refuses a connection of another user of the machine, who must not kill this user's nodes. Only Linux lists its `sockets`.
pub(crate) fn check_user(
    sockets: &[TcpSocket],
    port: u16,
    client: SocketAddr,
) -> Result<(), Refusal> {
    const ROOT: u32 = 0;
    let at_page = || sockets.iter().filter(|socket| socket.local.port() == port);
    let Some(listener) = at_page().find(|socket| socket.listens) else { return Ok(()) };
    let is_client =
        |at: SocketAddr| (at.ip().to_canonical(), at.port()) == (client.ip(), client.port());
    let is_open = at_page().any(|socket| socket.peer.is_some_and(is_client));
    // A browser on Windows has no socket in its Linux, and a closed socket has no user.
    let mut of_client = sockets
        .iter()
        .filter(|it| is_client(it.local) && it.peer.is_some_and(|at| at.port() == port));
    match is_open
        && of_client.all(|socket| socket.inode != 0 && [listener.uid, ROOT].contains(&socket.uid))
    {
        true => Ok(()),
        false => Err((
            StatusCode::FORBIDDEN,
            "only the user who has started this page can change the cluster",
        )),
    }
}

/// Accepts a request that comes from this server's page or from the address bar.
pub(crate) fn check(
    method: &Method,
    path: &str,
    headers: &HeaderMap,
    token: &str,
) -> Result<(), Refusal> {
    // DNS rebinding: the name of another site leads to this machine, and its scripts may read the answers.
    if !headers.get(HOST).is_some_and(|host| HostName::of(host).is_loopback()) {
        let why = "open the page at http://127.0.0.1 or http://localhost";
        return Err((StatusCode::MISDIRECTED_REQUEST, why));
    }
    let site = headers.get("sec-fetch-site").map(HeaderValue::as_bytes);
    // A link to the page. Other addresses could read messages again and again.
    let is_link = path == "/" && headers.get("sec-fetch-mode").is_some_and(|it| it == "navigate");
    if !matches!(site, None | Some(b"same-origin" | b"none")) && !is_link {
        return Err((StatusCode::FORBIDDEN, "the request comes from another site"));
    }
    match *method {
        Method::GET => Ok(()),
        Method::POST if headers.get(TOKEN).is_some_and(|sent| sent == token) => Ok(()),
        Method::POST => Err((StatusCode::FORBIDDEN, "the token is missing: load the page again")),
        _ => Err((StatusCode::METHOD_NOT_ALLOWED, "use GET or POST")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(method: Method, headers: &[(&'static str, &str)]) -> Option<StatusCode> {
        status_of("/", method, headers)
    }

    fn status_of(
        path: &str,
        method: Method,
        headers: &[(&'static str, &str)],
    ) -> Option<StatusCode> {
        let header = |&(name, value): &(&'static str, &str)| {
            (name.parse().expect("a name"), HeaderValue::from_str(value).expect("a value"))
        };
        let headers: HeaderMap = headers.iter().map(header).collect();
        check(&method, path, &headers, "secret").err().map(|(status, _)| status)
    }

    #[test]
    fn only_names_of_this_machine_are_served() {
        for host in ["127.0.0.1:9080", "localhost", "LOCALHOST:1", "[::1]:9080"] {
            assert_eq!(status(Method::GET, &[("host", host)]), None, "{host}");
        }
        for host in ["evil.example:9080", "127.0.0.1.evil.example", "localhost:a", "", "10.0.0.1"] {
            let refused = Some(StatusCode::MISDIRECTED_REQUEST);
            assert_eq!(status(Method::GET, &[("host", host)]), refused, "{host}");
        }
        assert_eq!(status(Method::GET, &[]), Some(StatusCode::MISDIRECTED_REQUEST));
    }

    #[test]
    fn another_user_of_the_machine_is_refused_also_after_closing_the_connection() {
        let at = |port| SocketAddr::from(([127, 0, 0, 1], port));
        let listener = TcpSocket { inode: 1, uid: 1000, local: at(80), peer: None, listens: true };
        let served = TcpSocket { peer: Some(at(5)), listens: false, ..listener };
        let client =
            |uid, inode| TcpSocket { inode, uid, local: at(5), peer: Some(at(80)), listens: false };
        let passes = |sockets: &[TcpSocket]| check_user(sockets, 80, at(5)).is_ok();
        assert!(passes(&[listener, served, client(1000, 2)]) && passes(&[listener, served]));
        assert!(!passes(&[listener, served, client(1001, 2)]));
        assert!(!passes(&[listener, served, client(0, 0)]) && !passes(&[listener]));
    }

    #[test]
    fn a_change_needs_the_token() {
        let host = ("host", "localhost:9080");
        assert_eq!(status(Method::POST, &[host, (TOKEN, "secret")]), None);
        assert_eq!(status(Method::POST, &[host, (TOKEN, "guess")]), Some(StatusCode::FORBIDDEN));
        assert_eq!(status(Method::POST, &[host]), Some(StatusCode::FORBIDDEN));
        assert_eq!(status(Method::PUT, &[host]), Some(StatusCode::METHOD_NOT_ALLOWED));
    }

    #[test]
    fn other_sites_may_only_link_here() {
        let from = |path, site, mode| {
            let headers =
                [("host", "localhost"), ("sec-fetch-site", site), ("sec-fetch-mode", mode)];
            status_of(path, Method::GET, &headers)
        };
        let of = |site, mode| from("/", site, mode);
        assert_eq!(of("same-origin", "cors"), None);
        assert_eq!(of("cross-site", "navigate"), None);
        let messages = from("/topics/orders/messages", "cross-site", "navigate");
        assert_eq!(messages, Some(StatusCode::FORBIDDEN));
        assert_eq!(of("cross-site", "no-cors"), Some(StatusCode::FORBIDDEN));
        // Another port of this machine is the same site, but another server.
        assert_eq!(of("same-site", "cors"), Some(StatusCode::FORBIDDEN));
    }
}
