//! Renews a certificate from an issuer after two thirds of its life. The key stays, so one rename replaces all that
//! changes, and a crash leaves the old or the new certificate beside its key.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use kraft_base::limits::CERTIFICATE_LIFE;
use kraft_config::PeerTls;
use kraft_platform::spawn_blocking;
use kraft_platform::stand_in::locate_for_writing;
use kraft_storage::replace_file;
use kraft_tls::{Client, Facts};
use tokio::time::sleep;
use tracing::{debug, info, warn};

use crate::issuing::Issuer;
use crate::issuing::IssuingError;
use crate::issuing::NodeName;
use crate::issuing::ask::{ask, check, untrusted};
use crate::issuing::issuer::mutual;
use crate::issuing::wire::Request;
use crate::{Credentials, Links};

/// The pause after a failed attempt doubles from the first to the longest, which is also that between two checks.
const FIRST_PAUSE: Duration = Duration::from_millis(100);
const LONGEST_PAUSE: Duration = Duration::from_secs(60 * 60);
/// Failures are expected while a node starts and does not know the controllers yet.
const QUIET: Duration = Duration::from_secs(30);

pub struct Renewal {
    pub files: PeerTls,
    pub links: Links,
    /// An issuer renews its own certificate, also an expired one.
    pub issuer: Option<Arc<Issuer>>,
}

impl Renewal {
    /// Runs as long as the node. Returns at once if another program manages the certificate.
    pub async fn run(self) {
        let Some(credentials) = &self.links.local().credentials else { return };
        let mut pause = FIRST_PAUSE;
        while let Some(own) = credentials.certificate()
            && let Some(name) = NodeName::of_renewable(&own)
        {
            let now = SystemTime::now();
            // An issuer whose clock was ahead has signed a certificate for itself that is not valid yet.
            let is_early = self.issuer.is_some() && !own.is_valid_at(now);
            let is_due = is_early || now + CERTIFICATE_LIFE / 3 >= own.ends;
            if !is_due {
                pause = FIRST_PAUSE;
            } else if let Err(error) = self.renew(credentials, name, &own).await {
                match pause < QUIET {
                    true => debug!(%error, "the node's certificate is not renewed yet"),
                    false => warn!(%error, ?pause, "the node's certificate is not renewed yet"),
                }
                sleep(pause).await;
                pause = LONGEST_PAUSE.min(pause * 2);
                continue;
            }
            sleep(LONGEST_PAUSE).await;
        }
    }

    async fn renew(
        &self,
        credentials: &Credentials,
        name: NodeName,
        own: &Facts,
    ) -> Result<(), IssuingError> {
        let path = &self.files.certificate;
        if [&self.files.key, &self.files.ca].contains(&path) {
            return Err(IssuingError::file(path, "peer.tls.certificate needs a file of its own"));
        }
        let certificate = match &self.issuer {
            Some(issuer) => issuer.signer.certify(name, &own.key, SystemTime::now())?,
            None => self.ask_controllers(name, own).await?,
        };
        let target = path.clone();
        let written = spawn_blocking(move || {
            replace_file(&locate_for_writing(target)?, certificate.as_bytes())
        })
        .await;
        written.unwrap_or_else(|ended| Err(ended.into())).map_err(|error| {
            let why = format!("{error}; the node must be able to write to its directory");
            IssuingError::file(path, why)
        })?;
        credentials.reload().map_err(|why| IssuingError::file(path, why))?;
        info!("the node's certificate is renewed, and new connections use it");
        Ok(())
    }

    /// The metadata does not say which controllers are issuers, so each is asked in turn.
    async fn ask_controllers(&self, name: NodeName, own: &Facts) -> Result<String, IssuingError> {
        let PeerTls { ca, certificate, .. } = &self.files;
        let client = Client::new(mutual(&self.files));
        let client = client.map_err(|invalid| IssuingError::file(certificate, invalid.why))?;
        let authorities = kraft_platform::FileLimit::SETTINGS
            .read(ca)
            .map_err(|error| IssuingError::file(ca, error))?;
        let mut reasons = Vec::new();
        for (node, address) in self.links.controllers() {
            let granted = ask(&client, NodeName { node, ..name }, &address, &Request::Renew).await;
            let checked = granted.and_then(|granted| {
                check(&granted.certificate, &authorities, name, &own.key)
                    .map_err(|why| untrusted(&address, why))?;
                Ok(granted.certificate)
            });
            match checked {
                Ok(certificate) => return Ok(certificate),
                Err(error) => reasons.push(error.to_string()),
            }
        }
        if reasons.is_empty() {
            reasons.push("none is known; check controller.quorum.bootstrap.servers".to_owned());
        }
        Err(IssuingError::NoIssuer(reasons.join("; ")))
    }
}
