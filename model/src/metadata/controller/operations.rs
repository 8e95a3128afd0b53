//! The controller as a coordinator: the operation for each request and event.

use crate::coordinator::{Service, Unfinished};
use crate::metadata::conceal::conceal;
use crate::metadata::{
    Event, Fenced, FormatLevel, Image, Notice, Request, RequestId, Response, Timer,
};
use crate::{Epoch, ErrorCode, Rules};

use super::active::Active;
use super::defaults::bootstrap;
use super::permissions::permit;
use super::proof::Decision;
use super::scope::{ControllerResult, DecisionContext};
use super::service::{MetadataService, Step};

impl Service for MetadataService {
    type State = Image;
    type Active = Active;
    type Request = Request;
    type Response = Response;
    type Timer = Timer;
    type Notice = Notice;
    type Effect = Fenced;

    fn not_active() -> Response {
        Response::NotController { leader: None }
    }

    fn lead<R: Rules>(&self, _: Epoch, step: &mut Step<'_, R>) -> Active {
        let decision = Decision::begin(&self.defaults, step);
        if step.latest().features.is_empty() {
            let mut records = bootstrap(&self.defaults);
            records.push(self.first_level(step.latest(), step.rules()).record());
            step.append(records);
        } else if step.latest().format_level() < FormatLevel::OLDEST {
            // K7: no node without this level has a link.
            step.append(vec![FormatLevel::OLDEST.record()]);
        }
        let active = Active::begin(&self.defaults, step);
        check(decision, step);
        active
    }

    fn request<R: Rules>(
        &self,
        active: &mut Active,
        id: RequestId,
        request: Request,
        entropy: u64,
        step: &mut Step<'_, R>,
    ) {
        let scope = self.scope(step.rules(), entropy);
        let decision = Decision::begin(&self.defaults, step);
        let decision = decision.map(|decision| decision.of_request(&request, &active.replayed));
        let response = self.decide(&scope, active, &request, step);
        check(decision, step);
        step.reply(id, response);
    }

    fn timeout<R: Rules>(&self, active: &mut Active, timer: Timer, step: &mut Step<'_, R>) {
        let decision = Decision::begin(&self.defaults, step);
        active.timeout(&self.scope(step.rules(), 0), timer, step);
        check(decision, step);
    }

    fn note(&mut self, notice: &Notice) {
        match *notice {
            Notice::PeerGone { broker, incarnation } => self.links.gone(broker, incarnation),
            Notice::Connected { broker, incarnation } => self.links.opened(broker, incarnation),
            Notice::Disconnected { broker } => self.links.closed(broker),
            Notice::Linked { node, newest } => self.releases.linked(node, newest),
            Notice::Unlinked { node, is_member } => self.releases.unlinked(node, is_member),
            Notice::CheckBalance(_) | Notice::Suspect { .. } | Notice::Recovered { .. } => {}
            Notice::Voters { voters, is_dynamic } => {
                (self.releases.voters, self.releases.is_dynamic) = (voters, is_dynamic);
            }
        }
    }

    fn notice<R: Rules>(&self, active: &mut Active, notice: Notice, step: &mut Step<'_, R>) {
        let scope = self.scope(step.rules(), 0);
        let decision = Decision::begin(&self.defaults, step);
        match notice {
            Notice::PeerGone { broker, incarnation } => {
                active.peer_gone(&scope, broker, incarnation, step);
            }
            Notice::Connected { broker, incarnation } => {
                active.connected(&scope, broker, incarnation, step);
            }
            Notice::Disconnected { broker } => active.disconnected(broker, step),
            Notice::CheckBalance(settings) => {
                let records = active.balancer.check(&scope, step.latest(), settings);
                step.append(records);
            }
            Notice::Suspect { broker, ailment } => active.suspect(&scope, broker, ailment, step),
            Notice::Recovered { broker } => active.recovered(broker, step),
            Notice::Linked { .. } | Notice::Unlinked { .. } | Notice::Voters { .. } => {}
        }
        check(decision, step);
    }

    fn conceal(event: &mut Event) {
        conceal(event);
    }

    /// Each request gets its response in the same step, so none is unfinished.
    fn resign(active: Active) -> Unfinished<Timer> {
        Unfinished { requests: Vec::new(), timers: active.timers() }
    }
}

/// The check of steps, if it is on.
fn check<R: Rules>(decision: Option<Decision>, step: &Step<'_, R>) {
    if let Some(decision) = decision {
        decision.check(step);
    }
}

impl MetadataService {
    fn scope<R: Rules>(&self, rules: R, entropy: u64) -> DecisionContext<R> {
        DecisionContext { cluster: self.cluster, defaults: self.defaults, rules, entropy }
    }

    /// Runs the operation for a request, and appends its records.
    fn decide<R: Rules>(
        &self,
        scope: &DecisionContext<R>,
        active: &mut Active,
        request: &Request,
        step: &mut Step<'_, R>,
    ) -> Response {
        let image = step.latest();
        let request = match request {
            Request::OfClient(of_client) => {
                if let Err(denied) = permit(image, of_client) {
                    return Response::Denied(denied);
                }
                &of_client.request
            }
            request => request,
        };
        let ControllerResult { records, response } = match request {
            Request::RegisterBroker(asked) => {
                return active.register(scope, asked, None, &self.links, step);
            }
            Request::RegisterWithLogs(asked, logs) => {
                return active.register(scope, asked, Some(logs), &self.links, step);
            }
            Request::ReportLogs(asked) => scope.report_logs(image, &mut active.log_ends, asked),
            Request::Heartbeat(asked) => return active.heartbeat(scope, asked, step),
            Request::UnregisterBroker { broker } => return active.unregister(scope, *broker, step),
            Request::CreateTopics { topics, validate_only } => {
                scope.create_topics(image, topics, *validate_only)
            }
            Request::DeleteTopics { topics } => scope.delete_topics(image, topics),
            Request::CreatePartitions { topics, validate_only } => {
                scope.create_partitions(image, topics, *validate_only)
            }
            Request::AlterConfigs { changes, validate_only } => {
                scope.alter_configs(image, changes, *validate_only)
            }
            Request::AlterPartition(asked) => scope.alter_partition(image, asked),
            Request::ElectLeaders(asked) => scope.elect_leaders(image, &active.log_ends, asked),
            Request::ReassignPartitions { partitions } => {
                let ControllerResult { records, response } = scope.reassign(image, partitions);
                let first = active.balancer.give_way(image, &records, scope.rules);
                ControllerResult { records: [first, records].concat(), response }
            }
            Request::ReportSpace(report) => active.balancer.report(image, report, scope.rules),
            Request::AllocateProducerIds { broker, epoch } => {
                scope.allocate_producer_ids(image, *broker, *epoch)
            }
            Request::AlterUsers(asked) => scope.alter_users(image, asked),
            Request::AlterQuotas { changes, validate_only } => {
                scope.alter_quotas(image, changes, *validate_only)
            }
            Request::CreateAcls { acls } => scope.create_acls(image, acls),
            Request::DeleteAcls { filters } => scope.delete_acls(image, filters),
            Request::UpdateFeatures { updates, validate_only } => {
                self.update_features(image, updates, *validate_only, scope.rules)
            }
            Request::OfClient(_) => {
                return Response::Denied(ErrorCode::ClusterAuthorizationFailed);
            }
        };
        step.append(records);
        response
    }
}
