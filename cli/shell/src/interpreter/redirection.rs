//! Gives a command other streams.

use std::fs::File;
use std::io::{self, PipeReader, Write};
use std::sync::Arc;

use super::Shell;
use crate::context::{Context, STDERR, Status, stream};
use crate::lack::unsupported;
use crate::syntax::{Command, Content, Redirect};

impl Shell {
    pub(super) fn run_redirected(&mut self, command: &Command, redirects: &[Redirect]) -> Status {
        let mut replaced = Vec::new();
        let opened = redirects.iter().try_for_each(|redirect| {
            let file = self.open_target(redirect)?;
            if redirect.operator == "&>" {
                replaced.push((STDERR, self.replace_stream(STDERR, file.clone())?));
            }
            replaced.push((redirect.stream, self.replace_stream(redirect.stream, file)?));
            Ok(())
        });
        let status = opened.map(|()| self.run(command));
        // `exec` without a command changes the streams of the shell itself.
        let is_lasting = matches!(command, Command::Simple(words) if words.len() == 1 && words[0].plain_start() == "exec");
        if !is_lasting {
            for (number, file) in replaced.into_iter().rev() {
                self.replace_stream(number, file)?;
            }
        }
        status
    }

    /// Returns the former stream. `None` is a closed one.
    fn replace_stream(
        &mut self,
        number: usize,
        file: Option<Arc<File>>,
    ) -> io::Result<Option<Arc<File>>> {
        match (self.context.streams.get_mut(number), file) {
            (Some(standard), Some(file)) => Ok(Some(std::mem::replace(standard, file))),
            (Some(_), None) => Err(unsupported(&format!("'{number}>&-'"))),
            (None, Some(file)) => Ok(self.other_streams.insert(number, file)),
            (None, None) => Ok(self.other_streams.remove(&number)),
        }
    }

    fn open_target(&mut self, redirect: &Redirect) -> io::Result<Option<Arc<File>>> {
        if redirect.operator == "< <("
            && let Content::OutputOf(command) = &redirect.target.parts[0].content
        {
            let (pipe, _job) = self.start_into_pipe(command)?;
            return Ok(Some(stream(pipe)));
        }
        let target = self.expand_to_text(&redirect.target)?;
        Ok(Some(match redirect.operator {
            ">&" | "<&" if target == "-" => return Ok(None),
            ">&" | "<&" => {
                let number: usize =
                    target.parse().map_err(|_| unsupported(&format!("'>&{target}'")))?;
                let other = self.context.streams.get(number).or(self.other_streams.get(&number));
                other
                    .cloned()
                    .ok_or_else(|| io::Error::other(format!("{number}: Bad file descriptor")))?
            }
            "<<" => stream(pipe_with(&self.context, target)?),
            "<<<" => stream(pipe_with(&self.context, target + "\n")?),
            operator => self.context.open(&target, operator)?,
        }))
    }
}

/// A pipe from which `text` can be read. A thread writes it, because it may not fit into the pipe.
fn pipe_with(context: &Context, text: String) -> io::Result<PipeReader> {
    let (reader, mut writer) = io::pipe()?;
    // The command need not read all of it.
    context.spawn(move || writer.write_all(text.as_bytes()).map_or(1, |()| 0))?;
    Ok(reader)
}
