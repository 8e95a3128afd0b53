//! Starts each container of a plan when its dependencies allow, and waits for them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use kraft_admin::health::{TOPIC_REFUSED, Troubles};
use kraft_local::cluster::{Cause, Cluster};
use kraft_output::{Context, Failure, Gap, Waivers, duration, notice, warn};
use serde_json::Value;

use super::client::{Client, Exec};
use super::member::Member;
use super::plan::{Plan, Role};

/// The pause between two looks at the containers grows with the time that the start has taken.
const FIRST_POLL: Duration = Duration::from_millis(5);
const LAST_POLL: Duration = Duration::from_millis(200);
/// Kafka's tools need seconds to start, and files rely on that. So a job waits this long for servers that are starting.
const HEAD_START: Duration = Duration::from_secs(5);
/// Without `--wait`, jobs and health checks get this time after the servers are ready.
const GLANCE: Duration = Duration::from_secs(1);
/// The user learns what takes longer than this.
const SILENCE: Duration = Duration::from_secs(3);

pub struct StartOptions {
    /// Whether it also waits for health checks, and for jobs to succeed.
    pub waits_for_all: bool,
    pub limit: Duration,
    pub waivers: Waivers,
}

/// The gap of a script that may never end its work.
const SCRIPTS: &str = "scripts";

/// What has come of a start that has not failed.
#[derive(Default)]
pub struct Started {
    /// The services that have failed or cannot become ready. With [`StartOptions::waits_for_all`] there are none of these,
    /// but those of which it is unknown whether they are as the file says.
    pub gaps: Vec<Gap>,
}

pub async fn start(
    client: &Client,
    plan: &Plan<'_>,
    options: &StartOptions,
) -> Result<Started, Failure> {
    let began = Instant::now();
    let mut progress = Progress {
        client,
        options,
        started: BTreeSet::new(),
        told: BTreeSet::new(),
        has_named_full_disk: false,
        outcome: Started::default(),
        last_server_start: began,
        last_change: began,
    };
    loop {
        let containers = client.containers(&[]).await?;
        let mut members = Vec::new();
        for step in &plan.steps {
            let found = containers.iter().find(|container| container.name == step.container_name);
            let container = found.ok_or_else(|| {
                Failure::new(format!("there is no container '{}' any more", step.container_name))
            })?;
            let is_started = progress.started.contains(&container.id)
                || matches!(&container.state[..], "running" | "paused");
            if is_started {
                progress.started.insert(container.id.clone());
            }
            members.push(Member { step, container, is_started });
        }
        if progress.start_next(&members).await? {
            continue;
        }
        let Some(awaited) = progress.awaited(&members)? else {
            progress.warn_of_full_disks(&members);
            if options.waits_for_all {
                check_seeded_topics(&members).await?;
                progress.outcome.gaps.extend(missing_topics(&members).await?);
                progress.outcome.gaps.extend(members.iter().flat_map(Member::gaps));
            }
            return Ok(progress.outcome);
        };
        if began.elapsed() > options.limit {
            if awaited.is_at_work() && !awaited.is_starting_server() {
                notice(&format!(
                    "note: if its script is meant to run for ever, pass --waive {SCRIPTS}"
                ));
            }
            return Err(awaited.failure(&format!(
                "is not ready after {} (--wait-timeout)",
                duration(options.limit)
            )));
        } else if began.elapsed() > SILENCE {
            progress.explain_wait(&awaited)?;
        }
        tokio::time::sleep((began.elapsed() / 30).clamp(FIRST_POLL, LAST_POLL)).await;
    }
}

struct Progress<'a> {
    client: &'a Client,
    options: &'a StartOptions,
    /// The ids of the containers that need no start.
    started: BTreeSet<String>,
    told: BTreeSet<String>,
    has_named_full_disk: bool,
    outcome: Started,
    last_server_start: Instant,
    /// The last time at which a container was still to start, or a server to become ready.
    last_change: Instant,
}

impl Progress<'_> {
    /// Prints a notice once.
    fn tell(&mut self, text: String) {
        if self.told.insert(text.clone()) {
            notice(&text);
        }
    }

    fn warn(&mut self, text: String) {
        if self.told.insert(text.clone()) {
            // Still true: each caller says why.
            warn(text);
        }
    }

    /// Names the container that takes long. It is a failure if its cluster cannot serve any more.
    fn explain_wait(&mut self, awaited: &Member<'_>) -> Result<(), Failure> {
        let name = awaited.step.service_name;
        self.tell(format!("waiting for service '{name}'"));
        if !awaited.is_starting_server() {
            return Ok(());
        }
        // A cluster whose files cannot be read now is examined at the next look.
        let diagnosis = awaited.diagnosis().unwrap_or_default();
        let diagnosis = diagnosis.only(|cause| !cause.is_fault_of_test());
        let has_damage =
            diagnosis.causes.iter().any(|cause| matches!(cause, Cause::DamagedMetadata { .. }));
        if diagnosis.needs_a_person && has_damage {
            return Err(
                diagnosis.explain(Failure::new(format!("service '{name}' cannot become ready")))
            );
        }
        self.warn_of_full_disks(&[*awaited]);
        Ok(())
    }

    fn warn_of_full_disks(&mut self, members: &[Member<'_>]) {
        for member in members {
            if self.has_named_full_disk {
                return;
            }
            match member.diagnosis() {
                Ok(diagnosis) => {
                    let disks = diagnosis.only(|cause| matches!(cause, Cause::DiskFull(_)));
                    self.has_named_full_disk = !disks.causes.is_empty();
                    disks.warn();
                }
                Err(failure) => {
                    // Still true: the brokers are ready, and a full disk refuses writes with an error.
                    self.warn(format!("the disks are not examined: {}", failure.reason()));
                }
            }
        }
    }

    /// Starts the first container whose turn has come, and returns whether there was one.
    async fn start_next(&mut self, members: &[Member<'_>]) -> Result<bool, Failure> {
        if let Some(server) =
            members.iter().find(|member| member.is_server() && member.has_failed())
        {
            return Err(server.end());
        }
        let mut due = Vec::new();
        for member in members.iter().filter(|member| !member.is_started) {
            if unmet_dependency(member, members)?.is_none() {
                due.push(member);
            }
        }
        let jobs_wait = self.last_server_start.elapsed() < HEAD_START
            && members.iter().any(Member::is_on_its_way);
        let server = due.iter().find(|member| member.is_server());
        let Some(member) = server.or(due.first().filter(|_| !jobs_wait)) else { return Ok(false) };
        let failed = || format!("cannot start service '{}'", member.step.service_name);
        let path = format!("/containers/{}/start", member.container.id);
        self.client.call("POST", &path, &Value::Null).await.doing(failed)?;
        self.started.insert(member.container.id.clone());
        for command in &member.step.service.post_start {
            let hook = Exec { command, variables: &[], working_dir: None, reads_input: false };
            if let code @ 1.. = self.client.exec_in(member.container, &hook).await? {
                let program = command.first().map_or("", String::as_str);
                return Err(Failure::new(failed()).because(format!(
                    "'{program}' in its post_start has ended with exit code {code}"
                )));
            }
        }
        self.last_change = Instant::now();
        if member.is_server() {
            self.last_server_start = self.last_change;
        }
        Ok(true)
    }

    /// Tells what the containers have reported. A fault that only the user can end is a failure.
    fn pass_on_reports(&mut self, member: &Member<'_>) -> Result<(), Failure> {
        let name = member.step.service_name;
        if let Some(fault) = member.container.node.as_ref().and_then(|node| node.fault.as_ref()) {
            return Err(Failure::new(format!("service '{name}' is not ready")).because(fault));
        }
        if let Some(lack) = member.lack_of_check() {
            // Still true: the server is ready. With --wait this is a gap.
            self.warn(format!(
                "service '{name}' is ready, and counts as healthy without its check: {lack}"
            ));
        }
        for warning in &member.container.warnings {
            // Still true: the place that has written the line to the log has its own reason, or `Member::gaps` finds it.
            self.warn(format!("service '{name}': {warning}"));
        }
        Ok(())
    }

    /// A container for which the command must still wait.
    fn awaited<'a>(&mut self, members: &[Member<'a>]) -> Result<Option<Member<'a>>, Failure> {
        for member in members {
            self.pass_on_reports(member)?;
        }
        if let Some(needed) = needed(members)? {
            self.last_change = Instant::now();
            return Ok(Some(needed));
        }
        self.outcome.gaps.clear();
        let is_glancing = self.last_change.elapsed() < GLANCE;
        let mut wanted = None;
        for member in members {
            let is_waived = member.is_at_work() && self.options.waivers.covers(SCRIPTS);
            match member.is_done() {
                Ok(true)
                    if member.step.role == Role::Prompt && !member.has_ended() && is_glancing =>
                {
                    wanted = Some(*member)
                }
                Ok(false) if self.options.waits_for_all && !is_waived || is_glancing => {
                    wanted = Some(*member)
                }
                Ok(_) => {}
                Err(failure) if self.options.waits_for_all => return Err(failure),
                Err(failure) => {
                    let what =
                        failure.to_string().replacen("error: ", "", 1).replacen("\n  why:", ":", 1);
                    self.outcome.gaps.push(Gap::new(
                        "services",
                        Vec::from_iter(what.split_whitespace()).join(" "),
                    ));
                }
            }
        }
        Ok(wanted)
    }
}

/// A script goes on after a creation that has failed. That does no harm if the topic exists by now.
async fn missing_topics(members: &[Member<'_>]) -> Result<Vec<Gap>, Failure> {
    let mut missing = BTreeMap::new();
    for member in members {
        missing.extend(
            member
                .container
                .failed_topics
                .iter()
                .map(|topic| (topic.as_str(), member.step.service_name)),
        );
    }
    let nodes = members.iter().filter_map(|member| member.container.node.as_ref());
    for dir in
        BTreeSet::from_iter(nodes.filter(|node| !node.has_lost_dir).map(|node| &node.cluster_dir))
    {
        if !missing.is_empty() {
            let client = kraft_client::Client::new(Cluster::load(dir)?.client_options());
            let present =
                client.metadata(None).await.doing(|| "cannot list the topics".to_owned())?.topics;
            missing.retain(|topic, _| !present.contains_key(*topic));
        }
    }
    let gap = |(topic, service)| {
        Gap::new("topics", format!("service '{service}' has failed to create topic '{topic}'"))
            .next("'kraft compose logs' has the reason")
    };
    Ok(missing.into_iter().map(gap).collect())
}

/// A broker is ready also if the controller refuses a topic of `KAFKA_CREATE_TOPICS`.
async fn check_seeded_topics(members: &[Member<'_>]) -> Result<(), Failure> {
    let seeds = |member: &&Member<'_>| {
        member.step.service.environment.keys().any(|name| name.ends_with("CREATE_TOPICS"))
    };
    for member in members.iter().filter(seeds) {
        let Some(node) = member.container.node.as_ref().filter(|node| !node.has_lost_dir) else {
            continue;
        };
        let client = kraft_client::Client::new(Cluster::load(&node.cluster_dir)?.client_options());
        let findings = Troubles::glance(&client, HEAD_START).await?;
        if let Some(refusal) = findings.into_iter().find(|finding| finding.kind == TOPIC_REFUSED) {
            let name = member.step.service_name;
            return Err(Failure::new(format!("service '{name}' has not done its work"))
                .because(refusal.what));
        }
    }
    Ok(())
}

/// A container that must make progress before all are started, and all servers are ready.
///
/// A server that lacks its peers is none: if nothing else is under way, nothing will bring them.
fn needed<'a>(members: &[Member<'a>]) -> Result<Option<Member<'a>>, Failure> {
    if let Some(server) = members.iter().find(|member| member.is_on_its_way()) {
        return Ok(Some(*server));
    }
    let mut dead_end = None;
    for member in members.iter().filter(|member| !member.is_started) {
        match unmet_dependency(member, members)? {
            None => return Ok(Some(*member)),
            // This loop comes to that one, too.
            Some(other) if !other.is_started => {}
            Some(other) if other.dead_end().is_some() => dead_end = other.dead_end(),
            Some(other) => return Ok(Some(other)),
        }
    }
    dead_end.map_or(Ok(None), Err)
}

fn unmet_dependency<'a>(
    member: &Member<'a>,
    members: &[Member<'a>],
) -> Result<Option<Member<'a>>, Failure> {
    for other in members {
        let Some(dependency) = member.step.service.depends_on.get(other.step.service_name) else {
            continue;
        };
        match other.meets(dependency.condition) {
            Ok(false) => return Ok(Some(*other)),
            Err(failure) if dependency.required => return Err(failure),
            _ => {}
        }
    }
    Ok(None)
}
