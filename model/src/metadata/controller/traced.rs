//! How a trace records the controller machine.

use serde::{Deserialize, Serialize};

use crate::traced::{ExtentLog, Replayable};
use crate::{ClusterId, NodeId, Rules};

use super::defaults::ControllerDefaults;
use super::service::Controller;

/// The arguments with which the machine is created.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Start {
    pub me: NodeId,
    pub cluster: ClusterId,
    pub defaults: ControllerDefaults,
}

impl<R: Rules> Replayable<R> for Controller<R> {
    type Start = Start;

    fn name(_: &Start) -> String {
        "controller".to_owned()
    }

    fn begin(rules: R, start: Start, _: &mut ExtentLog) -> Controller<R> {
        let Start { me, cluster, defaults } = start;
        Controller::with_rules(me, cluster, defaults, rules)
    }
}
