//! `kraft topics trim`.

use kraft_admin::requests::trim::{Before, trim};
use kraft_client::Client;
use kraft_formats::moment;
use kraft_output::{Failure, OutputArgs, table};

#[derive(Debug, clap::Args)]
pub(crate) struct TrimArgs {
    /// The topic's name
    topic: String,
    /// The first record that stays: an offset, a time such as @-7d or @2026-12-24T01:55, or 'end' to delete all
    #[arg(long, value_name = "PLACE", value_parser = before)]
    before: Before,
    /// Only this partition. Can be repeated
    #[arg(long, short, value_name = "N")]
    partition: Vec<i32>,
    /// Only show what would be deleted
    #[arg(long)]
    dry_run: bool,
}

fn before(text: &str) -> Result<Before, String> {
    let place = match text.strip_prefix('@') {
        Some(time) => Some(Before::Time(moment::of_option(time)?)),
        None if text == "end" => Some(Before::End),
        None => text.parse().ok().filter(|&offset| offset >= 0).map(Before::Offset),
    };
    place.ok_or_else(|| "an offset, @TIME or end is expected".to_owned())
}

impl TrimArgs {
    pub(crate) async fn run(&self, client: &Client, output: OutputArgs) -> Result<(), Failure> {
        let trimmed = trim(client, &self.topic, &self.partition, self.before, self.dry_run).await?;
        output.answer(&trimmed, |trimmed| {
            let rows = trimmed.iter().map(|it| {
                [it.partition.into(), it.start - it.start_before, it.start, it.end]
                    .map(|it| it.to_string())
                    .into()
            });
            table(
                &[
                    "partition",
                    if self.dry_run { "would delete" } else { "deleted" },
                    "start",
                    "end",
                ],
                rows,
            )
        })
    }
}
