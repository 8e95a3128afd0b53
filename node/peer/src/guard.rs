//! A50: a listener that asks its clients for a login or a certificate asks peers, too, before it tells them anything.

use std::net::IpAddr;
use std::sync::Arc;

use kraft_base::audit::Audit;
use kraft_base::secure::sasl::{FailedLogins, Logins, SaslSettings};
use kraft_config::{NodeConfig, OwnLogin, PeerListener};
use kraft_model::access::{AccessPolicy, Client, Principal};
use kraft_model::metadata::{LinkCondition, PeerAccess};
use kraft_tls::{PeerCertificates, Server, facts};

use super::frame::{FrameError, FrameKind};
use super::handshake::{HandshakeError, Stream, Wire};
use super::hello::Hello;
use super::login::{LoginMessage, Users};
use super::wire;

/// Decides about the peers of one listener that have no certificate of `peer.tls.ca`.
pub struct Guard {
    listener: PeerListener,
    pub(super) server: Option<Arc<Server>>,
    sasl: Option<(Users, Logins)>,
    policy: Option<AccessPolicy>,
    allows_plaintext: bool,
    audit: Audit,
}

/// A connection that has sent the preface, and what this node knows at that moment.
pub(super) struct Arrival {
    pub from: IpAddr,
    /// `None` without the listener's TLS.
    pub certificates: Option<PeerCertificates>,
    pub access: PeerAccess,
    /// The cluster has no other node.
    pub is_alone: bool,
}

/// Why a peer is let in.
pub(super) struct Admission {
    /// It has the secrets of a node.
    pub is_authenticated: bool,
    pub condition: LinkCondition,
}

impl Admission {
    pub(crate) const OPEN: Admission =
        Admission { is_authenticated: false, condition: LinkCondition::None };
}

/// The reason of a refusal is for both sides.
type Decision = Result<Admission, String>;

impl Guard {
    /// `server` has the listener's certificates. `failures` and `audit` are those of its clients.
    pub fn new(
        config: &NodeConfig,
        listener: &PeerListener,
        server: Option<Arc<Server>>,
        failures: FailedLogins,
        audit: Audit,
    ) -> Guard {
        let own = listener.login.as_ref().and_then(|own| own.as_ref().ok());
        let sasl = listener.sasl.clone().map(|settings| {
            (Users::new(SaslSettings::clone(&settings), own), Logins { settings, failures })
        });
        let (policy, allows_plaintext) = (config.access.clone(), config.allow_plaintext);
        Guard { listener: listener.clone(), server, sasl, policy, allows_plaintext, audit }
    }

    /// Reads up to the peer's Hello. `None`: a probe was refused, which is usual. `has_dialled` tells whether a Hello has
    /// the ticket of one of this node's links.
    pub(super) async fn admit<S: Stream>(
        &self,
        wire: &mut Wire<S>,
        arrival: Arrival,
        has_dialled: impl FnOnce(&Hello) -> bool,
    ) -> Result<Option<(Hello, Admission)>, HandshakeError> {
        let first = wire.next().await?;
        let (hello, login) = match first.kind {
            FrameKind::Hello => (Some(wire::plain::<Hello>(&first)?), None),
            FrameKind::Login => (None, Some(wire::plain(&first)?)),
            other => return Err(FrameError::Unexpected(other).into()),
        };
        let probe = hello.as_ref().filter(|hello| hello.probe);
        // Only a node that this one has dialled knows the ticket. As in Kafka, controllers have no login at brokers.
        let decision = match probe.is_some_and(has_dialled) {
            true => Ok(Admission::OPEN),
            false => self.decide(wire, login, &arrival).await?,
        };
        match (decision, hello) {
            (Ok(admission), Some(hello)) => Ok(Some((hello, admission))),
            (Ok(admission), None) => Ok(Some((wire.receive_hello().await?, admission))),
            (Err(why), hello) => {
                let why = format!("listener {} {why}", self.listener.name);
                wire.close(&why).await;
                if hello.is_none() {
                    // A Hello may follow the login. If it stayed unread, a reset could overtake the reason.
                    let _ = wire.next().await;
                }
                match hello.is_some_and(|hello| hello.probe) {
                    true => Ok(None),
                    false => Err(HandshakeError::Login(format!("{}: {why}", arrival.from))),
                }
            }
        }
    }

    async fn decide<S: Stream>(
        &self,
        wire: &mut Wire<S>,
        login: Option<LoginMessage>,
        arrival: &Arrival,
    ) -> Result<Decision, HandshakeError> {
        let PeerListener { name, is_of_controllers, .. } = &self.listener;
        if arrival.is_alone && !is_of_controllers && !self.is_open(arrival) {
            return Ok(
                Err("serves only clients, because the cluster has no other node".to_owned()),
            );
        }
        let is_encrypted_enough = self.server.is_none() || arrival.certificates.is_some();
        Ok(match (&self.sasl, login) {
            (Some((users, logins)), Some(first)) if is_encrypted_enough => {
                match users.check(wire, first, arrival.access.users().clone()).await? {
                    Ok(user) => {
                        self.authorize(Principal::user(&user), self.is_own_user(&user), arrival)
                    }
                    Err(cause) => {
                        let delay = logins.fail(name, arrival.from, &self.audit, &cause);
                        tokio::time::sleep(delay).await;
                        Err("refuses the login: check the mechanism, the username and the password"
                            .to_owned())
                    }
                }
            }
            (None, None) if is_encrypted_enough => self.by_certificate(arrival),
            _ => Err(format!(
                "has {}, also for nodes: give all nodes this protocol for it, and their keys and logins ('Logins between \
                 nodes' in docs/security.md)",
                self.protocol()
            )),
        })
    }

    /// Whether the peer gets in as at a listener with PLAINTEXT.
    fn is_open(&self, arrival: &Arrival) -> bool {
        self.listener.is_open && (self.allows_plaintext || arrival.from.is_loopback())
    }

    fn by_certificate(&self, arrival: &Arrival) -> Decision {
        let shown = arrival.certificates.as_ref().and_then(|all| all.first());
        let Some((certificate, tls)) = shown.zip(self.listener.tls.as_ref()) else {
            // `requested` lets clients in without a certificate. Nodes have one.
            let is_enough = !self.listener.asks();
            return if is_enough && self.is_open(arrival) {
                Ok(Admission::OPEN)
            } else if is_enough && self.listener.is_between_nodes {
                self.authorize(Principal::anonymous(), false, arrival)
            } else {
                Err("accepts no node without a certificate".to_owned())
            };
        };
        let subject = facts(certificate)?.subject;
        let own = self.server.as_ref().and_then(|server| server.certificate());
        let is_own =
            self.listener.is_between_nodes && own.is_some_and(|own| own.subject == subject);
        match tls.principals.user(&subject) {
            Some(user) => self.authorize(Principal::user(&user), is_own, arrival),
            None => Err(format!("has no rule in ssl.principal.mapping.rules for {subject}")),
        }
    }

    fn is_own_user(&self, name: &str) -> bool {
        matches!(&self.listener.login, Some(Ok(OwnLogin::Given { user, .. })) if user == name)
    }

    /// This node's own user is a node in any case, and needs no permission.
    fn authorize(&self, principal: Principal, is_own: bool, arrival: &Arrival) -> Decision {
        let is_authenticated = principal != Principal::anonymous();
        let client = Client { principal: principal.clone(), host: arrival.from.to_string() };
        let policy = self.policy.clone().filter(|_| !is_own);
        let condition =
            policy.map_or(LinkCondition::None, |it| LinkCondition::ClusterAction(it, client));
        match arrival.access.allows(&condition) {
            true => Ok(Admission { is_authenticated, condition }),
            false => Err(format!(
                "accepts as nodes only users with ClusterAction on the cluster: if {principal} is one, add it to super.users"
            )),
        }
    }

    fn protocol(&self) -> &'static str {
        match (&self.sasl, &self.server) {
            (Some(_), Some(_)) => "SASL_SSL",
            (Some(_), None) => "SASL_PLAINTEXT",
            (None, _) => "SSL",
        }
    }
}
