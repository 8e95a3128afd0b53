//! Explores models without the rest of kraft, whose build takes much longer. `reach.py` and `mutants.py` run this.

use std::process::{ExitCode, exit};

use kraft_check::{Expected, Outcome, SearchLimits, Tier, models, mutations};

const USAGE: &str = "\
usage: explore [--list | --mutate] [--states N] [NAME]...

  NAME        a model; 'group*' is all quick models that begin like this. Default: the quick tier
  --list      print the names, and explore nothing
  --mutate    look for known bugs: a NAME is that of a bug, or of the model that must find it
  --states N  stop after N steps of a model

Prints a line for each model: its name, the verdict, states, steps and seconds.";

#[derive(Default)]
struct Asked {
    names: Vec<String>,
    lists: bool,
    mutates: bool,
    limits: SearchLimits,
}

impl Asked {
    fn parse(mut words: impl Iterator<Item = String>) -> Option<Asked> {
        let mut asked = Asked::default();
        while let Some(word) = words.next() {
            match word.as_str() {
                "--list" => asked.lists = true,
                "--mutate" => asked.mutates = true,
                "--states" => asked.limits.states = words.next()?.parse().ok()?,
                _ if word.starts_with('-') => return None,
                _ => asked.names.push(word),
            }
        }
        if asked.names.is_empty() {
            asked.names.push("*".to_owned());
        }
        Some(asked)
    }
}

fn names(pattern: &str, name: &str, tier: Tier) -> bool {
    match pattern.strip_suffix('*') {
        Some(start) => tier == Tier::Quick && name.starts_with(start),
        None => name == pattern,
    }
}

/// The name of a model or bug, and its search, which returns whether it has ended as it should.
type Run<'a> = (&'static str, Box<dyn Fn() -> bool + 'a>);

fn runs<'a>(asked: &'a Asked, pattern: &str) -> Vec<Run<'a>> {
    let mut runs: Vec<Run<'a>> = Vec::new();
    if asked.mutates {
        for it in mutations() {
            if [it.bug.name(), it.model].iter().any(|name| names(pattern, name, Tier::Quick)) {
                let run = move || {
                    let outcome = (it.search)(&asked.limits);
                    println!("{} in {}", it.bug.name(), line(&outcome));
                    outcome.violation.is_some() == (it.expected == Expected::Killed)
                };
                runs.push((it.bug.name(), Box::new(run)));
            }
        }
    } else {
        for it in models().into_iter().filter(|it| names(pattern, it.name, it.tier)) {
            runs.push((it.name, Box::new(move || report(&(it.explore)(&asked.limits)))));
        }
    }
    runs
}

fn report(outcome: &Outcome) -> bool {
    println!("{}", line(outcome));
    outcome.violation.iter().for_each(|found| eprintln!("{found}"));
    outcome.holds()
}

fn line(outcome: &Outcome) -> String {
    let unmet = outcome.reached.iter().find(|(_, is_met)| !is_met);
    let verdict = match (&outcome.violation, unmet) {
        (Some(found), _) => format!("violated: {}", found.verdict),
        _ if !outcome.complete => "incomplete".to_owned(),
        (None, Some((condition, _))) => format!("never met: {condition}"),
        (None, None) => "holds".to_owned(),
    };
    let Outcome { model, unique_states, generated, seconds, .. } = outcome;
    format!("{model}\t{verdict}\t{unique_states}\t{generated}\t{seconds:.2}")
}

fn main() -> ExitCode {
    let Some(asked) = Asked::parse(std::env::args().skip(1)) else {
        eprintln!("{USAGE}");
        return ExitCode::from(2);
    };
    // Otherwise this thread would wait for the one that has panicked.
    let print = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        print(panic);
        exit(101);
    }));
    let mut is_right = true;
    for pattern in &asked.names {
        let runs = runs(&asked, pattern);
        if runs.is_empty() {
            eprintln!("nothing is called '{pattern}'; --list prints the names");
            return ExitCode::from(2);
        }
        for (name, run) in runs {
            match asked.lists {
                true => println!("{name}"),
                false => is_right &= run(),
            }
        }
    }
    if is_right { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
