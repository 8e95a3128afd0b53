//! Judges one container during a start: whether it is ready, has failed, or is worth waiting for.

use kraft_local::cluster::{Cluster, Diagnosis, diagnose};
use kraft_output::{Failure, Gap};
use kraft_shell::lack_in;

use super::file::Condition;
use super::plan::{Role, Step};
use crate::overview::{NodeOverview, Overview};
use crate::programs::{data, foreign_variables, registry};

/// A container that its policy has restarted so often counts as failed.
const RESTARTS: u32 = 4;
/// A script that needs the same missing command so often is in a loop that waits for it.
const REPEATED_LACKS: usize = 5;

/// A step, and the present state of its container.
#[derive(Clone, Copy)]
pub(super) struct Member<'a> {
    pub step: &'a Step<'a>,
    pub container: &'a Overview,
    /// Whether this command has started it, or has found it running.
    pub is_started: bool,
}

impl Member<'_> {
    pub(super) fn has_ended(&self) -> bool {
        self.is_started
            && (self.container.state == "exited"
                || self.container.state == "restarting" && self.container.restarts >= RESTARTS)
    }

    pub(super) fn has_failed(&self) -> bool {
        self.has_ended() && self.container.exit_code != 0 || self.runs_on_without_a_command()
    }

    /// Whether it is an init container that has left a command out, and will not end to say so.
    fn runs_on_without_a_command(&self) -> bool {
        let Overview { lack, times_lacked, is_idle, health, .. } = self.container;
        let stays = *is_idle
            || health == "healthy"
            || self.step.role == Role::Prompt
            || *times_lacked >= REPEATED_LACKS;
        self.is_started && !self.is_server() && lack.is_some() && stays
    }

    pub(super) fn is_server(&self) -> bool {
        let may_serve = self.step.role == Role::Server && !self.container.is_asleep;
        may_serve
            || self.container.has_node
            || self.container.node.is_some()
            || self.container.is_serving
    }

    pub(super) fn is_starting_server(&self) -> bool {
        self.is_started && self.is_server() && !self.container.is_serving && !self.has_ended()
    }

    /// Whether it is a server that starts, and has the peers for that.
    pub(super) fn is_on_its_way(&self) -> bool {
        self.is_starting_server() && self.container.unmet_need.is_none()
    }

    /// The failure of a server that lacks its peers, which holds unless more containers start.
    pub(super) fn dead_end(&self) -> Option<Failure> {
        let why = self.container.unmet_need.as_ref().filter(|_| self.is_starting_server())?;
        let name = self.step.service_name;
        Some(Failure::new(format!("service '{name}' cannot become ready")).because(why))
    }

    /// What the files and processes of its node's cluster show.
    pub(super) fn diagnosis(&self) -> Result<Diagnosis, Failure> {
        let node = self.container.node.as_ref().filter(|node| !node.has_lost_dir);
        let Some(NodeOverview { cluster_dir, .. }) = node else { return Ok(Diagnosis::default()) };
        diagnose(cluster_dir, &Cluster::load(cluster_dir)?)
    }

    /// What the shell lacks for the health check of a server that is ready. That check proves nothing.
    pub(super) fn lack_of_check(&self) -> Option<&str> {
        lack_in(&self.container.health_output).filter(|_| self.container.is_serving)
    }

    /// Whether a condition holds now. It is an error if it never will.
    pub(super) fn meets(&self, condition: Condition) -> Result<bool, Failure> {
        match (condition, self.container.health.as_str()) {
            _ if !self.is_started => Ok(false),
            (Condition::Started, _) => Ok(true),
            (Condition::Completed, _) if !self.has_failed() => Ok(self.has_ended()),
            _ if self.has_ended() || self.has_failed() => Err(self.end()),
            _ if self.container.state == "restarting" => Ok(false),
            // Some images have a check of their own.
            (_, "none") => Ok(!self.is_starting_server()),
            _ if self.lack_of_check().is_some() => Ok(true),
            (_, "unhealthy") => Err(self.failure("is unhealthy")),
            (_, health) => Ok(health == "healthy"),
        }
    }

    /// Whether its script still does something that the project may need, such as to create topics.
    pub(super) fn is_at_work(&self) -> bool {
        let Overview { has_node, is_idle, health, .. } = self.container;
        let is_job = self.step.role == Role::Job && !self.is_server() && health != "healthy";
        (is_job || *has_node) && !is_idle && !self.has_ended()
    }

    /// Whether its health check has passed, and its script has done its work.
    pub(super) fn is_done(&self) -> Result<bool, Failure> {
        if let Some(failure) = self.dead_end() {
            return Err(failure);
        }
        let must_end = self.is_at_work() && !self.is_server() || self.has_ended();
        Ok(self.meets(if must_end { Condition::Completed } else { Condition::Healthy })?
            && !self.is_at_work())
    }

    /// Why a server that is ready may not be what Docker would have made of it.
    pub(super) fn gaps(&self) -> Vec<Gap> {
        let name = self.step.service_name;
        let of_check = self.lack_of_check().map(|lack| {
            Gap::new(
                "health-checks",
                format!("the health check of service '{name}' cannot run: {lack}"),
            )
        });
        let of_script = self.container.lack.as_ref().filter(|_| self.is_server()).map(|lack| {
            Gap::new(
                "commands",
                format!("the script of service '{name}' has left a command out: {lack}"),
            )
        });
        let of_log = self.container.warnings.iter().filter_map(|text| {
            let kinds = [
                ("variables", foreign_variables::BEGINNING),
                ("registry", registry::CLOSED),
                ("records", data::WITHOUT_RECORDS),
            ];
            let (kind, _) = kinds.into_iter().find(|(_, beginning)| text.starts_with(beginning))?;
            Some(Gap::new(kind, format!("service '{name}': {text}")))
        });
        of_check.into_iter().chain(of_script).chain(of_log).collect()
    }

    /// The failure of a container that has ended, or has left a command out.
    pub(super) fn end(&self) -> Failure {
        match &self.container.lack {
            Some(lack) if !self.is_server() => {
                let name = self.step.service_name;
                Failure::new(format!("service '{name}' has not done its work")).because(lack)
            }
            _ => self.failure(&format!("has ended with exit code {}", self.container.exit_code)),
        }
    }

    pub(super) fn failure(&self, what: &str) -> Failure {
        let Overview { health, health_output, last_lines, is_serving, .. } = self.container;
        let name = self.step.service_name;
        let why = if *is_serving && !matches!(&health[..], "none" | "healthy") {
            format!(
                "it serves, but its health check fails, with the output '{}'",
                health_output.trim()
            )
        } else if last_lines.is_empty() {
            "it has printed nothing".to_owned()
        } else {
            format!("its log ends with:{last_lines}")
        };
        Failure::new(format!("service '{name}' {what}")).because(why)
    }
}
