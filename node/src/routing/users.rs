//! Changes of users that a broker makes by itself, from a password.

use std::time::Duration;

use kraft_base::controller_requests::alter_users;
use kraft_controller::client::ControllerClient;
use kraft_model::Secret;
use kraft_model::metadata::{AlterUsers, Refusal, ScramCredential, ScramMechanism, UserChange};
use kraft_sasl::scram::{self, MIN_ITERATIONS};
use uuid::Uuid;

/// For the controller's response, and for its records to arrive here.
pub(crate) const PATIENCE: Duration = Duration::from_secs(10);

pub(crate) fn credential(mechanism: ScramMechanism, password: &Secret) -> ScramCredential {
    let salt = Uuid::new_v4().into_bytes().to_vec();
    let salted = scram::salt_password(mechanism, password, &salt, MIN_ITERATIONS);
    scram::credential(mechanism, &salted, salt, MIN_ITERATIONS)
}

/// `None` if no controller has answered.
pub(crate) async fn change(
    controller: &ControllerClient,
    change: UserChange,
) -> Option<Result<(), Refusal>> {
    let salt_secret = Secret::new([Uuid::new_v4(), Uuid::new_v4()].map(Uuid::into_bytes).concat());
    let request = alter_users(AlterUsers { changes: vec![change], salt_secret });
    let (_, result) = controller.call(request, PATIENCE).await.ok()?.into_iter().next()?;
    Some(result)
}
