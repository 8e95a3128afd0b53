//! How long the volumes of a project stay. The beginning of a volume's name says that, so `down` needs no file.

use kraft_output::{Context, Failure};

use crate::container::files::BIND_MOUNT_MARK;
use crate::home::Home;
use crate::volumes::Volume;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Lifetime {
    /// Each container has one for its records, as Kafka's images do. It outlasts the container and the engine, until `down`.
    Anonymous,
    /// It stays until `down --volumes`. So does a container's own one that stands for a bind mount.
    Named,
    /// kraft never deletes it.
    External,
}

impl Lifetime {
    pub(super) fn volume_for(self, name: &str) -> String {
        match self {
            Lifetime::Anonymous => format!("anonymous.{name}"),
            Lifetime::Named => format!("named.{name}"),
            Lifetime::External => format!("external.{name}"),
        }
    }

    /// The names of a project's volumes of this kind.
    pub fn volumes_in(self, home: &Home) -> Result<Vec<String>, Failure> {
        let volumes = home.volumes().list().doing(|| "cannot list the volumes".to_owned())?;
        let has_lifetime = |volume: &Volume| match volume.data.join(BIND_MOUNT_MARK).exists() {
            true => matches!(self, Lifetime::Named),
            false => volume.name.starts_with(&self.volume_for("")),
        };
        Ok(volumes.into_iter().filter(has_lifetime).map(|volume| volume.name).collect())
    }

    pub fn delete_volumes_in(self, home: &Home) -> Result<(), Failure> {
        for name in self.volumes_in(home)? {
            home.volumes().remove(&name).doing(|| format!("cannot delete the volume '{name}'"))?;
        }
        Ok(())
    }
}
