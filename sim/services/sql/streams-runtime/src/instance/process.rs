//! Moves records from the consumer through the tasks to the producer.

use trial_node::{Decision, Io, Now};
use trial_streams_operators::RecordError;

use super::{Instance, Interruption};
use crate::Settings;
use crate::inputs::next_record;
use crate::journal::Step;
use crate::task::TaskStage;

/// Applies the exception handlers to the result of a task's call.
pub(super) fn handle_error(
    result: Result<(), RecordError>,
    settings: &Settings,
    first_error: &mut Option<String>,
) -> Result<(), Interruption> {
    let Err(error) = result else { return Ok(()) };
    let handler = match error {
        RecordError::Undecodable { .. } if settings.fail_on_undecodable => "deserialization",
        RecordError::Unencodable { .. } if settings.fail_on_unencodable => "production",
        _ => {
            first_error.get_or_insert_with(|| error.to_string());
            return Ok(());
        }
    };
    Err(Interruption::Fatal(format!(
        "{error}; set {handler}.exception.handler=continue to skip such records"
    )))
}

impl Instance {
    /// Polls the consumer until all fetched records are in their tasks' queues.
    pub(super) fn fetch(&mut self, now: Now, io: &mut Io<'_>) -> Result<(), Interruption> {
        if self.session.rejoin_at.take_if(|at| *at <= now.mono).is_some() {
            self.consumer.enforce_rebalance();
        }
        while self.take(now) > 0 {}
        self.handle_events(now, io)
    }

    fn take(&mut self, now: Now) -> usize {
        self.consumer.take(now, &mut |index, record| {
            if let Some((task, number)) = self.session.inputs.get(&index)
                && let Some(local) = self.tasks.get_mut(task)
                && let Some(tenure) = &mut local.tenure
            {
                let chooser = (tenure.inputs.len() > 1).then_some((&local.task, task.partition));
                tenure.inputs[*number].push(now.mono, &mut self.arena, record, chooser);
            }
        })
    }

    pub(super) fn process(&mut self, now: Now, io: &mut Io<'_>) -> Result<(), Interruption> {
        let settings = &self.config.settings;
        for local in self.tasks.values_mut() {
            let Some(tenure) = &mut local.tenure else { continue };
            local.task.set_schemas(self.link.schemas());
            let chooser = (tenure.inputs.len() > 1).then_some((&local.task, local.id.partition));
            for input in &mut tenure.inputs {
                input.resolve(&self.config.plan.topic(input.topic).name, &mut self.link, chooser);
            }

            while tenure.stage == TaskStage::Running
                && self.collector.has_room()
                && let Some((topic, record)) =
                    next_record(&mut tenure.inputs, now.mono, &self.consumer, settings.max_task_idle)
            {
                tenure.uncommitted = true;
                local.task.set_clock(now.wall_ms);
                let result = local.task.process(&record.source(topic, local.id.partition), &mut self.emitted);
                self.journal.push_step(
                    tenure.id,
                    Step::Input(topic, record.offset),
                    &local.task,
                    now.wall_ms,
                );
                self.journal.push_headers(topic, local.id.partition, record);
                handle_error(result, settings, &mut self.first_error)?;
                self.collector.send(now, io, local.id, &mut self.emitted)?;
            }
            if let Some(max_idle) = settings.max_task_idle
                && tenure.inputs.len() > 1
                && self.idle_pace.is_due(now.mono)
            {
                let is_held = tenure.inputs.iter().any(|input| !input.records.is_empty());
                io.decided([if is_held && max_idle >= Decision::LONG_WAIT {
                    Decision::waited("max.task.idle.ms", max_idle, now.mono).since(now.mono)
                } else {
                    // The task goes on without an input whose records may be late.
                    Decision::gave_up("max.task.idle.ms", max_idle, now.mono)
                }]);
            }
            for input in &mut tenure.inputs {
                input.throttle(&mut self.consumer, settings.buffered_records);
            }
        }
        Ok(())
    }
}
