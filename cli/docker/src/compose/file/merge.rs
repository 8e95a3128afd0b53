//! Merges the services of included files. Each of these is a project of its own, so its `!reset`
//! reaches no other one.

use super::service::Service;
use super::values::{add_new, put_mounts};

impl Service {
    /// Where both have a value, that of `over` counts. Two files may include the same third one, so
    /// lists get no item twice.
    pub(super) fn merge(&mut self, over: Service) {
        replace(&mut self.image, over.image);
        replace(&mut self.container_name, over.container_name);
        replace(&mut self.hostname, over.hostname);
        replace(&mut self.working_dir, over.working_dir);
        replace(&mut self.network_mode, over.network_mode);
        replace(&mut self.restart, over.restart);
        replace(&mut self.entrypoint, over.entrypoint);
        replace(&mut self.command, over.command);
        replace(&mut self.replicas, over.replicas);
        self.environment.extend(over.environment);
        self.depends_on.extend(over.depends_on);
        self.configs.extend(over.configs);
        self.secrets.extend(over.secrets);
        self.healthcheck.extend(over.healthcheck.into_iter().filter(|(_, value)| !value.is_null()));
        add_new(&mut self.ports, over.ports);
        add_new(&mut self.links, over.links);
        add_new(&mut self.extra_hosts, over.extra_hosts);
        add_new(&mut self.profiles, over.profiles);
        add_new(&mut self.env_files, over.env_files);
        add_new(&mut self.warnings, over.warnings);
        if self.post_start != over.post_start {
            self.post_start.extend(over.post_start);
        }
        put_mounts(&mut self.volumes, over.volumes);
        for (name, endpoint) in over.networks {
            let own = self.networks.entry(name).or_default();
            add_new(&mut own.aliases, endpoint.aliases);
            replace(&mut own.ipv4_address, endpoint.ipv4_address);
        }
        self.is_built |= over.is_built;
        self.has_input |= over.has_input;
        self.bytes += over.bytes;
    }
}

fn replace<T>(own: &mut Option<T>, over: Option<T>) {
    if over.is_some() {
        *own = over;
    }
}
