//! This module makes results of the changed rows of a scenario's database. It reads them again and
//! again beside the script, and each reading replaces the one before.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, Instant};

use kraft_model::collect::CollectByInsert;
use kraft_output::Failure;
use tokio::task::{JoinHandle, spawn_local};

use super::session::Session;
use super::tables::{KnownRows, Original, Table};
use crate::judge::{ChangedRow, Record, RecordPool, TableUse};

/// Between two readings it pauses for three times as long as the last one has taken, within these bounds.
const SHORTEST_PAUSE: Duration = Duration::from_millis(60);
const LONGEST_PAUSE: Duration = Duration::from_secs(2);
/// The last reading gets so many attempts, because the session of a dead application may still have a lock.
const ATTEMPTS: usize = 10;

pub(in crate::engine) struct RowReader {
    copy: Rc<OpenCopy>,
    /// Only these tables have results. With `None`, all that change after the start have.
    pub compared: Option<Vec<String>>,
    /// Whether the other tables are read, too, to learn what the application does with them.
    pub reads_all: bool,
    /// The changes that the application has made before its first input.
    at_start: Changes,
    latest: Changes,
    running: Option<JoinHandle<(Result<Changes, Failure>, Duration)>>,
    next_reading: Instant,
    /// By table and key, the place of each row in the order in which kraft has first seen them.
    ranks: HashMap<(String, String), i64>,
    /// The results of the last reading, by the address of their JSON, which the next one mostly shares.
    made: BTreeMap<*const u8, (ChangedRow, Record)>,
    /// The results that a reading has had, and a later one has not.
    pub vanished: Vec<Record>,
}

struct OpenCopy {
    session: Session,
    original: Arc<Original>,
    first_transaction: u32,
    known: RefCell<BTreeMap<String, KnownRows>>,
}

type Changes = BTreeMap<String, TableChanges>;

#[derive(Clone, PartialEq, Eq)]
struct TableChanges {
    is_readable: bool,
    key_columns: Vec<String>,
    rows: Vec<ChangedRow>,
}

impl OpenCopy {
    /// Lists all tables, and reads the `compared` ones. Each statement locks one table, so the
    /// reading cannot deadlock with a migration.
    async fn changes(&self, compared: Option<&[String]>) -> Result<Changes, Failure> {
        let mut changes = Changes::new();
        for table in Table::list(&self.session).await? {
            let mut rows = Vec::new();
            if table.is_readable && compared.is_none_or(|names| names.contains(&table.name)) {
                let mut known = self.known.borrow_mut().remove(&table.name).unwrap_or_default();
                rows = self
                    .original
                    .changes_in(&self.session, &table, self.first_transaction, &mut known)
                    .await?;
                self.known.borrow_mut().insert(table.name.clone(), known);
            }
            let Table { name, is_readable, key_columns, .. } = table;
            changes.insert(name, TableChanges { is_readable, key_columns, rows });
        }
        Ok(changes)
    }
}

impl RowReader {
    pub(super) async fn open(
        session: Session,
        original: Arc<Original>,
    ) -> Result<RowReader, Failure> {
        let failed = "cannot read the copy of the database";
        let begin = "set lock_timeout = '500ms'; select txid_current() % 4294967296";
        let first_transaction = session.run(begin, failed).await?.concat().concat().parse();
        let first_transaction =
            first_transaction.map_err(|why| Failure::new(failed).because(why))?;
        Ok(RowReader {
            copy: Rc::new(OpenCopy {
                session,
                original,
                first_transaction,
                known: RefCell::default(),
            }),
            compared: None,
            reads_all: true,
            at_start: Changes::new(),
            latest: Changes::new(),
            running: None,
            next_reading: Instant::now(),
            ranks: HashMap::new(),
            made: BTreeMap::new(),
            vanished: Vec::new(),
        })
    }

    /// Notes what the application has changed before any input, such as the table of its migrations.
    pub(in crate::engine) async fn note_start(&mut self) -> Result<(), Failure> {
        self.at_start = self.read_patiently().await?;
        Ok(())
    }

    /// Lets each sequence skip so many numbers. Then two runs show which columns the database numbers
    /// by itself, even if the input has the same numbers.
    pub(in crate::engine) async fn advance_sequences(&self, by: usize) -> Result<(), Failure> {
        let statement = format!(
            "select setval(name, next::bigint) from
                 (select format('%I.%I', schemaname, sequencename) name, min_value, max_value,
                         coalesce(last_value, start_value) + {by} * increment_by::numeric next
                  from pg_sequences where has_schema_privilege(schemaname, 'usage')) sequences
             where next + {by} between min_value and max_value and has_sequence_privilege(name, 'update')"
        );
        self.copy
            .session
            .run(&statement, "cannot advance the sequences of the copy")
            .await
            .map(drop)
    }

    /// Begins a reading if it is due, or takes its rows if it has ended. Never waits, and returns
    /// whether the results have changed. While the application runs, a reading may fail at a lock.
    pub(in crate::engine) async fn poll(
        &mut self,
        pool: &RecordPool,
        results: &mut Vec<Record>,
    ) -> bool {
        if self.running.is_none() && self.next_reading <= Instant::now() {
            let (copy, compared) = (Rc::clone(&self.copy), self.tables_to_read());
            self.running = Some(spawn_local(async move {
                let began = Instant::now();
                (copy.changes(compared.as_deref()).await, began.elapsed())
            }));
        }
        let Some(ended) = self.running.take_if(|running| running.is_finished()) else {
            return false;
        };
        let Ok((changes, took)) = ended.await else { return false };
        self.next_reading = Instant::now() + (3 * took).clamp(SHORTEST_PAUSE, LONGEST_PAUSE);
        changes.is_ok_and(|changes| self.take(changes, pool, results))
    }

    /// Reads all results that exist now, and returns whether they have changed.
    pub(in crate::engine) async fn read_all(
        &mut self,
        pool: &RecordPool,
        results: &mut Vec<Record>,
    ) -> Result<bool, Failure> {
        let changes = self.read_patiently().await?;
        Ok(self.take(changes, pool, results))
    }

    /// Returns what the application has done with each table, as of the last reading.
    pub(in crate::engine) fn uses(&self) -> BTreeMap<String, TableUse> {
        self.latest.iter().map(|(name, table)| (name.clone(), self.use_of(name, table))).collect()
    }

    fn tables_to_read(&self) -> Option<Vec<String>> {
        self.compared.clone().filter(|_| !self.reads_all)
    }

    fn use_of(&self, name: &str, table: &TableChanges) -> TableUse {
        if !table.is_readable {
            TableUse::Unreadable
        } else if table.rows.is_empty() {
            TableUse::Unchanged
        } else if self.at_start.get(name) == Some(table) {
            TableUse::ChangedAtStart
        } else {
            TableUse::Changed
        }
    }

    async fn read_patiently(&mut self) -> Result<Changes, Failure> {
        // A reading that has begun earlier may miss the last rows.
        if let Some(running) = self.running.take() {
            running.abort();
        }
        let mut attempts = 1;
        loop {
            match self.copy.changes(self.tables_to_read().as_deref()).await {
                Err(_) if attempts < ATTEMPTS => attempts += 1,
                changes => return changes,
            }
            tokio::time::sleep(SHORTEST_PAUSE).await;
        }
    }

    /// Replaces the rows among the results, and returns whether they have changed.
    fn take(&mut self, changes: Changes, pool: &RecordPool, results: &mut Vec<Record>) -> bool {
        if changes == self.latest {
            return false;
        }
        let mut rows = Vec::new();
        let made_before = std::mem::take(&mut self.made);
        for (name, table) in &changes {
            let has_results = match &self.compared {
                Some(compared) => compared.contains(name),
                None => self.use_of(name, table) == TableUse::Changed,
            };
            if !has_results {
                continue;
            }
            let ranks = &mut self.ranks;
            let mut rank = |key: &str| {
                let next = ranks.len() as i64;
                *ranks.entry((name.clone(), key.to_owned())).or_insert(next)
            };
            for row in &table.rows {
                let record = match made_before.get(&row.json.as_ptr()) {
                    Some((known, record)) if known == row => record.clone(),
                    _ => pool.share(Record::of_row(name, &table.key_columns, row, &mut rank)),
                };
                self.made.insert(row.json.as_ptr(), (row.clone(), record.clone()));
                rows.push(record);
            }
        }
        rows.sort_by(|one, other| one.position.cmp(&other.position));
        self.latest = changes;
        let has_changed = !results.iter().filter(|result| result.is_row()).eq(&rows);
        let present = rows.iter().map(|row| &row.position).collect_by_insert::<BTreeSet<&_>>();
        let old = results.extract_if(.., |result| result.is_row());
        self.vanished.extend(old.filter(|row| !present.contains(&row.position)));
        results.append(&mut rows);
        has_changed
    }
}
