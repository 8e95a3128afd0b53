//! This module collects the results of the application from its topics, from `--output-command`,
//! and from the stubs.

use kraft_output::Failure;

use super::Trial;
use crate::engine::now_ms;
use crate::engine::topics::Reach;

impl Trial<'_> {
    /// The results of an earlier scenario would hide those that this one loses. What is left after
    /// `--reset` is there on purpose.
    pub(super) async fn refuse_old_results(&mut self) -> Result<(), Failure> {
        let Some(command) = &mut self.output_command else { return Ok(()) };
        command.read_old(&self.environment, &mut self.run.output).await?;
        if self.plan.reset.is_some() {
            return Ok(());
        }
        let Some(mut example) = self.run.output.first() else { return Ok(()) };
        if let Some(rule) = &self.plan.criteria.id {
            let with_id = self.run.output.iter().find(|line| rule.id_of(line).is_some());
            example = with_id.unwrap_or(example);
        }
        Err(Failure::new("there are results before the application has started")
            .because(format!("--output-command prints {example}"))
            .next("print no header (psql -At). Let the application write into $KRAFT_SCRATCH, or remove its results with --reset CMD"))
    }

    /// Takes the results that have arrived, and does not wait for others.
    pub(super) async fn poll_output(&mut self) -> Result<(), Failure> {
        let mut has_changed = self.take_results_of_stubs();
        has_changed |= self.output_reader.read(Reach::Arrived, &mut self.run.output).await?;
        // While the application starts, it needs the processor more than the command does.
        if self.is_ready()
            && let Some(command) = &mut self.output_command
        {
            has_changed |= command.poll(&self.environment, &mut self.run.output)?;
        }
        if has_changed {
            self.output_changes += 1;
            self.read_journal()?;
            self.run.activity.note_result(now_ms());
        }
        Ok(())
    }

    /// Reads all results that exist now.
    pub(in crate::engine) async fn read_all_output(&mut self) -> Result<(), Failure> {
        self.take_results_of_stubs();
        self.output_reader.read(Reach::End, &mut self.run.output).await?;
        match &mut self.output_command {
            Some(command) => command.read_all(&self.environment, &mut self.run.output).await,
            None => Ok(()),
        }
    }

    fn take_results_of_stubs(&mut self) -> bool {
        let (results, pool) = (self.services.take_results(), &self.setup.pool);
        let has_any = !results.is_empty();
        self.run.output.extend(results.into_iter().map(|result| pool.share(result)));
        has_any
    }

    /// A topic that the application writes only when its calls fail has dead letters. These are not
    /// lost, so they count as results, even if the user has not thought of that topic.
    pub(in crate::engine) fn follow_dead_letters(&mut self) {
        if !self.run.scenario.has_failing_calls() {
            return;
        }
        for topic in self.run.activity.written_topics().difference(&self.profile.usual_topics) {
            if self.output_reader.follow(topic) {
                self.run.notes.push(format!("it writes to '{topic}' when calls fail; these records count as dead letters, and not as lost"));
            }
        }
    }
}
