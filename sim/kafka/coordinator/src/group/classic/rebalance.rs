//! Moves a classic group from one generation to the next.
//!
//! When a method returns a record, the caller must append it.

use trial_node::{Decision, Span, TraceEvent};
use trial_wire::messages::JoinGroupResponse;
use trial_wire::messages::join_group_response::JoinGroupResponseMember;
use trial_wire::{ErrorCode, StrBytes};

use super::Timer;
use super::group::{ClassicGroup, ClassicGroupState, InitialDelay};
use super::join::refusal;
use crate::CoordinatorRecord;
use crate::group::context::{AfterAppend, GroupContext};
use crate::group::reasons;

impl ClassicGroup {
    pub(in crate::group) fn handle_timeout(&mut self, ctx: &mut GroupContext<'_, '_>, timer: Timer) {
        let record = match timer {
            Timer::Join => self.join_timed_out(ctx),
            Timer::Sync => self.sync_timed_out(ctx),
            Timer::Heartbeat(member_id) => self.heartbeat_timed_out(ctx, &member_id),
            Timer::Downgraded => self.rebalance_after_downgrade(ctx),
        };
        if let Some(record) = record {
            ctx.out.append(vec![record], AfterAppend::Nothing);
        }
    }

    /// Starts a rebalance, or tries to complete the join phase if one is under way.
    pub(super) fn rebalance_or_complete_join(
        &mut self,
        ctx: &mut GroupContext<'_, '_>,
    ) -> Option<CoordinatorRecord> {
        if self.state.is_preparing() { self.maybe_complete_join(ctx) } else { self.prepare_rebalance(ctx) }
    }

    /// Starts a rebalance, which requires every member to rejoin.
    pub(super) fn prepare_rebalance(&mut self, ctx: &mut GroupContext<'_, '_>) -> Option<CoordinatorRecord> {
        if self.state == ClassicGroupState::CompletingRebalance {
            self.refuse_assignments(ctx, ErrorCode::RebalanceInProgress);
        }
        self.pending_sync.clear();
        ctx.out.timers.cancel(&self.timer(Timer::Sync));
        if self.is_empty() {
            let delay = ctx.config.initial_rebalance_delay;
            let remaining = self.rebalance_timeout() - delay;
            ctx.schedule(self.timer(Timer::Join), delay);
            let initial = Some(InitialDelay { delay, remaining, new_member_added: false });
            self.enter(ctx, ClassicGroupState::PreparingRebalance { initial });
            return None;
        }
        self.enter(ctx, ClassicGroupState::PreparingRebalance { initial: None });
        if self.all_joined() {
            return self.complete_join(ctx);
        }
        ctx.schedule(self.timer(Timer::Join), self.rebalance_timeout());
        None
    }

    /// Completes the join phase if all members have joined. An initial rebalance always waits out its delay.
    pub(super) fn maybe_complete_join(
        &mut self,
        ctx: &mut GroupContext<'_, '_>,
    ) -> Option<CoordinatorRecord> {
        if self.state == (ClassicGroupState::PreparingRebalance { initial: None }) && self.all_joined() {
            return self.complete_join(ctx);
        }
        None
    }

    /// Removes a member that left or timed out, and fails its pending requests.
    pub(super) fn remove(&mut self, ctx: &mut GroupContext<'_, '_>, member_id: &StrBytes) {
        self.pending_join.remove(member_id);
        self.pending_sync.remove(member_id);
        ctx.out.timers.cancel(&self.timer(Timer::Heartbeat(member_id.clone())));
        let Some(member) = self.members.remove(member_id) else { return };
        if let Some(waiting) = member.join {
            let error = ctx.out.refuse(reasons::unknown_member(member_id));
            ctx.out.respond(waiting.call, refusal("", error));
        }
        if let Some(call) = member.sync {
            let error = ctx.out.refuse(reasons::unknown_member(member_id));
            ctx.out.respond(call, super::sync::refusal(error));
        }
        if let Some(instance) = &member.instance_id {
            self.static_members.remove(instance);
        }
        if self.is_leader(member_id) {
            self.leader = self.members.keys().next().cloned();
        }
    }

    /// Starts the next generation with the members that joined. Static members stay until their session
    /// expires (KIP-345). Returns a record if the group is now empty.
    fn complete_join(&mut self, ctx: &mut GroupContext<'_, '_>) -> Option<CoordinatorRecord> {
        ctx.out.timers.cancel(&self.timer(Timer::Join));

        let missing = |member: &super::member::ClassicGroupMember| {
            member.join.is_none() && member.instance_id.is_none()
        };
        let gone: Vec<_> =
            self.members.iter().filter(|(_, member)| missing(member)).map(|(id, _)| id.clone()).collect();
        let timeout = if gone.is_empty() { Span::ZERO } else { self.rebalance_timeout() };
        for id in gone {
            ctx.member_did_not_rejoin((&self.id, &id), timeout);
            self.remove(ctx, &id);
        }

        if !self.elect_joined_leader() && !self.members.is_empty() {
            // Only static members remain and none has joined. Keep waiting until their sessions expire.
            // With a timeout of 0 the timer would fire forever at the same instant.
            ctx.schedule(self.timer(Timer::Join), self.rebalance_timeout().max(Span::from_millis(1)));
            return None;
        }

        // The generation is an INT32 starting at 0, so in practice it never wraps.
        self.generation = self.generation.wrapping_add(1).max(0);
        self.pending_sync.clear();
        self.protocol = self.select_protocol();
        self.subscribed_topics = self.compute_subscribed_topics();

        if self.members.is_empty() {
            self.enter(ctx, ClassicGroupState::Empty);
            return Some(self.record(|_, member| member.assignment.clone()));
        }

        self.enter(ctx, ClassicGroupState::CompletingRebalance);
        ctx.out.trace(TraceEvent::GroupRebalanced {
            group: self.id.clone(),
            generation: self.generation,
            members: self.members.len(),
        });
        self.send_join_responses(ctx);
        ctx.schedule(self.timer(Timer::Sync), self.rebalance_timeout());
        None
    }

    /// Answers all pending JoinGroup requests.
    fn send_join_responses(&mut self, ctx: &mut GroupContext<'_, '_>) {
        let ids: Vec<_> = self.members.keys().cloned().collect();
        for id in ids {
            let members = if self.is_leader(&id) { self.subscriptions() } else { Vec::new() };
            let response = self.joined(&id).with_members(members);
            let member = self.members.get_mut(&id).expect("id came from `members`");
            member.is_new = false;
            if let Some(waiting) = member.join.take() {
                ctx.out.respond(waiting.call, response);
            }
            self.reset_session_timer(ctx, &id);
            self.pending_sync.insert(id);
        }
    }

    /// Builds a JoinGroup response for this generation, without the leader-only member list.
    pub(super) fn joined(&self, member_id: &StrBytes) -> JoinGroupResponse {
        JoinGroupResponse::default()
            .with_member_id(member_id.clone())
            .with_generation_id(self.generation)
            .with_protocol_type(self.protocol_type.clone())
            .with_protocol_name(self.protocol.clone())
            .with_leader(self.leader.clone().unwrap_or_default())
    }

    /// Returns each member's metadata for the selected assignor.
    pub(super) fn subscriptions(&self) -> Vec<JoinGroupResponseMember> {
        let protocol = self.protocol.as_deref().unwrap_or_default();
        let members = self.members.iter().map(|(id, member)| {
            JoinGroupResponseMember::default()
                .with_member_id(id.clone())
                .with_group_instance_id(member.instance_id.clone())
                .with_metadata(member.metadata(protocol))
        });
        members.collect()
    }

    /// Keeps the leader if it has rejoined, or picks a member that has. Returns false if there is none.
    fn elect_joined_leader(&mut self) -> bool {
        let has_joined = |id: &StrBytes| self.members.get(id).is_some_and(|member| member.join.is_some());
        if self.leader.as_ref().is_some_and(has_joined) {
            return true;
        }
        match self.members.iter().find(|(_, member)| member.join.is_some()) {
            Some((id, _)) => {
                self.leader = Some(id.clone());
                true
            }
            None => false,
        }
    }

    fn join_timed_out(&mut self, ctx: &mut GroupContext<'_, '_>) -> Option<CoordinatorRecord> {
        let ClassicGroupState::PreparingRebalance { initial } = &mut self.state else { return None };
        match initial {
            Some(delay) if delay.new_member_added && delay.remaining.0 > 0 => {
                let next = ctx.config.initial_rebalance_delay.min(delay.remaining);
                delay.remaining = delay.remaining - delay.delay;
                delay.delay = next;
                delay.new_member_added = false;
                ctx.schedule(self.timer(Timer::Join), next);
                None
            }
            Some(_) => {
                let delay = ctx.config.initial_rebalance_delay;
                if delay >= Decision::LONG_WAIT {
                    ctx.decided([Decision::waited("group.initial.rebalance.delay.ms", delay, ctx.now())]);
                }
                self.complete_join(ctx)
            }
            None => {
                ctx.rebalance_timed_out(self.rebalance_timeout());
                self.complete_join(ctx)
            }
        }
    }

    /// Removes members that joined but never sent SyncGroup.
    fn sync_timed_out(&mut self, ctx: &mut GroupContext<'_, '_>) -> Option<CoordinatorRecord> {
        let in_generation =
            matches!(self.state, ClassicGroupState::CompletingRebalance | ClassicGroupState::Stable);
        if !in_generation || self.pending_sync.is_empty() {
            return None;
        }
        let timeout = self.rebalance_timeout();
        ctx.rebalance_timed_out(timeout);
        for id in std::mem::take(&mut self.pending_sync) {
            ctx.member_did_not_rejoin((&self.id, &id), timeout);
            self.remove(ctx, &id);
        }
        self.prepare_rebalance(ctx)
    }

    fn heartbeat_timed_out(
        &mut self,
        ctx: &mut GroupContext<'_, '_>,
        member_id: &StrBytes,
    ) -> Option<CoordinatorRecord> {
        if self.pending_join.contains(member_id) {
            self.remove(ctx, member_id);
        } else {
            let member = self.members.get(member_id).filter(|member| !member.is_exempt_from_heartbeats())?;
            ctx.session_timed_out(member.session_timeout());
            ctx.member_expired((&self.id, member_id), "session.timeout.ms", member.session_timeout());
            self.remove(ctx, member_id);
            if !self.state.is_preparing() {
                return self.prepare_rebalance(ctx);
            }
        }
        if self.state.is_preparing() && self.all_joined() { self.complete_join(ctx) } else { None }
    }
}
