//! Shared handling for requests that only the active controller can serve.

use trial_metadata::{ControllerResult, MetadataImage, QuorumController};
use trial_node::{Now, Offset, Rng};
use trial_wire::{ErrorCode, RequestKind, ResponseKind, StrBytes};

use super::Call;
use crate::connections::CONTROLLER_PORT;
use crate::mutations::MutationQuota;

/// The error message for THROTTLING_QUOTA_EXCEEDED.
pub(super) const QUOTA_EXCEEDED: &str = "The throttling quota has been exceeded.";

/// Inputs to a controller decision, other than the metadata.
pub(crate) struct ControllerContext<'a> {
    pub now: Now,
    pub api_version: i16,
    /// The offset that the decision's first record will get.
    pub next_offset: Offset,
    /// The node's random stream.
    pub rng: &'a mut Rng,
}

/// A request served by the active controller.
pub(crate) trait ControllerRequest: Into<RequestKind> {
    type Response: Into<ResponseKind>;

    /// Computes the metadata records and the response.
    fn decide(
        &self,
        controller: &mut QuorumController,
        at: &mut ControllerContext<'_>,
    ) -> ControllerResult<Self::Response>;

    /// Builds a response that fails the whole request with `error`.
    fn refuse(&self, error: ErrorCode) -> Self::Response;

    /// Returns true if this version supports THROTTLING_QUOTA_EXCEEDED (KIP-599).
    fn is_strict(&self, _version: i16) -> bool {
        false
    }

    /// Removes the changes that exceed the client's mutation quota. `image` is the metadata before the
    /// decision.
    fn limit(
        &self,
        _image: &MetadataImage,
        _result: &mut ControllerResult<Self::Response>,
        _quota: &mut MutationQuota<'_>,
    ) {
    }
}

/// Passes a request to the local controller if it arrived on the controller listener, and forwards it
/// otherwise (KIP-590).
pub(super) fn serve<R: ControllerRequest>(call: &mut Call<'_, '_>, request: R) {
    if call.port != CONTROLLER_PORT {
        let timed_out = request.refuse(ErrorCode::RequestTimedOut).into();
        call.broker.forward(call.now, call.token, request.into(), timed_out);
    } else {
        call.broker.decide(call.now, call.io, call.token, &request);
    }
}

/// Like [`serve`], for ACL requests, which require an authorizer.
pub(super) fn serve_acls<R: ControllerRequest>(call: &mut Call<'_, '_>, request: R) {
    if call.broker.security.authorizes() {
        serve(call, request);
    } else {
        let mut refusal = request.refuse(ErrorCode::SecurityDisabled).into();
        let why = || Some(StrBytes::from_static_str("No Authorizer is configured."));
        match &mut refusal {
            ResponseKind::CreateAcls(all) => {
                for one in &mut all.results {
                    one.error_message = why();
                }
            }
            ResponseKind::DeleteAcls(all) => {
                for one in &mut all.filter_results {
                    one.error_message = why();
                }
            }
            _ => {}
        }
        call.respond(refusal);
    }
}
