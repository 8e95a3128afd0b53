//! A configuration that is made from files, and made again when they change.

use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::SystemTime;

use crate::certificate::{Facts, facts};
use crate::settings::{Invalid, Settings};
use crate::store::Identity;

pub(crate) struct Live<C> {
    settings: Settings,
    make: Make<C>,
    made: RwLock<Made<C>>,
}

/// Makes the configuration from the settings and the own key.
type Make<C> = fn(&Settings, Option<Identity>) -> Result<C, Invalid>;

struct Made<C> {
    config: Arc<C>,
    /// Of the own certificate.
    facts: Option<Facts>,
    files: Vec<Stamp>,
}

/// When a file was changed, its size, and its inode: a file that replaces it may have the same time and size.
type Stamp = (PathBuf, Option<(SystemTime, u64, u64)>);

impl<C> Live<C> {
    pub(crate) fn new(settings: Settings, make: Make<C>) -> Result<Live<C>, Invalid> {
        let files = stamps(&settings);
        let (config, facts) = load(&settings, make)?;
        let made = RwLock::new(Made { config: Arc::new(config), facts, files });
        Ok(Live { settings, make, made })
    }

    pub(crate) fn config(&self) -> Arc<C> {
        self.made.read().unwrap_or_else(PoisonError::into_inner).config.clone()
    }

    pub(crate) fn facts(&self) -> Option<Facts> {
        self.made.read().unwrap_or_else(PoisonError::into_inner).facts.clone()
    }

    /// Reads the files again if they have changed. Returns whether there is a new configuration.
    ///
    /// # Errors
    /// Why the new files are not used. The next call tries again: their owner or the time may have changed.
    pub(crate) fn reload(&self) -> Result<bool, String> {
        let files = stamps(&self.settings);
        let before = {
            let made = self.made.read().unwrap_or_else(PoisonError::into_inner);
            if made.files == files {
                return Ok(false);
            }
            made.facts.clone()
        };
        let (config, facts) =
            load(&self.settings, self.make).map_err(|invalid| invalid.to_string())?;
        if let (Some(before), Some(now)) = (before, &facts) {
            self.check(&before, now)?;
        }
        let made = Made { config: Arc::new(config), facts, files };
        *self.made.write().unwrap_or_else(PoisonError::into_inner) = made;
        Ok(true)
    }

    /// KIP-978: a wrong file must not replace a certificate that works.
    fn check(&self, before: &Facts, now: &Facts) -> Result<(), String> {
        if !now.is_valid_at(SystemTime::now()) {
            return Err("the new certificate is not valid now".to_owned());
        }
        if now.subject != before.subject && !self.settings.allows_other_subject {
            return Err(format!(
                "the new certificate is for '{}', the old one for '{}' (ssl.allow.dn.changes=true allows it)",
                now.subject, before.subject
            ));
        }
        let lost: Vec<&str> = before.names.difference(&now.names).map(String::as_str).collect();
        if !lost.is_empty() && !self.settings.allows_fewer_names {
            return Err(format!(
                "the new certificate lacks the names {} (ssl.allow.san.changes=true allows it)",
                lost.join(", ")
            ));
        }
        Ok(())
    }
}

fn load<C>(settings: &Settings, make: Make<C>) -> Result<(C, Option<Facts>), Invalid> {
    let identity = settings.identity()?;
    let first = identity.as_ref().and_then(|identity| identity.chain.first());
    let facts = first.map(facts).transpose();
    let facts = facts.map_err(|why| Invalid::new("ssl.keystore.location", why))?;
    Ok((make(settings, identity)?, facts))
}

fn stamps(settings: &Settings) -> Vec<Stamp> {
    let stamp = |path: &PathBuf| {
        let metadata = std::fs::metadata(kraft_platform::stand_in::locate(path)).ok();
        (path.clone(), metadata.and_then(|it| Some((it.modified().ok()?, it.len(), it.ino()))))
    };
    settings.files().map(stamp).collect()
}
