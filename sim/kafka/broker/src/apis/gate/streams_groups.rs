//! Authorization of the requests of streams groups.

use trial_security::acl::AclOperation::{Describe, Read};
use trial_wire::ErrorCode::{GroupAuthorizationFailed, TopicAuthorizationFailed};
use trial_wire::messages::{
    StreamsGroupDescribeRequest, StreamsGroupHeartbeatRequest, StreamsGroupTopologyDescriptionUpdateRequest,
};

use super::{CoordinatorRequest, Gate, Refusal, take};
use crate::apis::streams_group_heartbeat::{refuse_names, topics};
use crate::apis::{streams_group_describe, streams_group_topology_description_update};

impl Gate<'_> {
    /// Requires Describe on every topic of the topology. Create is checked when a topic is missing.
    pub fn streams_group_heartbeat(&mut self, request: &StreamsGroupHeartbeatRequest) -> Refusal {
        self.keyed_group(request).or_else(|| {
            let is_hidden = !topics(request).all(|name| self.access.topic(Describe, name));
            let hidden = is_hidden.then(|| request.refuse(self.version, TopicAuthorizationFailed));
            refuse_names(request).or(hidden).map(Into::into)
        })
    }

    pub fn streams_group_describe(&mut self, request: &mut StreamsGroupDescribeRequest) -> Refusal {
        self.amendment.hide = true;
        let refused = take(&mut request.group_ids, |group| self.access.group(Describe, group))?;
        let refused = StreamsGroupDescribeRequest::default().with_group_ids(refused).into();
        let refused = streams_group_describe::refuse(&refused, self.version, GroupAuthorizationFailed);
        self.refuse_parts(Some(refused), request.group_ids.is_empty())
    }

    pub fn topology_description(&self, request: &StreamsGroupTopologyDescriptionUpdateRequest) -> Refusal {
        let allowed = self.access.group(Read, &request.group_id);
        (!allowed).then(|| streams_group_topology_description_update::refuse(GroupAuthorizationFailed).into())
    }
}
