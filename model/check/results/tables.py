#!/usr/bin/env python3
"""Writes model/check/results/proof.md: the results of all checks, from their own reports.

    model/check/results/tables.py --check FILE... --mutations FILE [--sim FILE] [--sim-mutations FILE]
    model/check/results/tables.py --update [--check FILE...] [--mutations FILE] [--sim FILE] [--sim-mutations FILE]

The files are the JSON of `kraft check --report`, `kraft check --mutate all --report` and `kraft-simulation --bug all
--report`, and for --sim what `kraft-simulation` prints; TLC's results are in tla/results. With --update only the rows of the models and
mutations in these files are replaced, because the largest models take an hour. The first steps of the quick models go
to model/check/results/first-steps.txt, so that a test can name the behaviour that has changed. With --compare nothing is written: the
exit code is 1 if model/check/results/proof.md lacks a model or a mutation of these files.

A quick model with other states within the same bounds behaves differently. Its row is written only with
--because 'MODEL: the decision that has changed, and why that is right'; MODEL may end with *.
"""

import argparse
import fnmatch
import json
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[3]
PAGE = ROOT / "model/check/results/proof.md"
STEPS = ROOT / "model/check/results/first-steps.txt"
RESULTS = ROOT / "tla/results"

# Some fields of each entry in a report.
OUTCOME = {"model", "tier", "mutation", "bounds", "unique", "depth", "seconds", "verdict"}
SEARCH = {"mutation", "property", "seed", "seeds", "seconds"}

# Mutations that were bugs of other systems, or that affect only availability. The others were derived from the rules, to
# test whether the checkers find bugs for which they were not written.
KNOWN = set("""
vote-before-durable skip-log-up-to-date compare-log-memberwise commit-old-epoch hw-at-epoch-start restart-as-leader
count-unflushed ack-own-end commit-on-nack truncate-then-append majority-is-half count-removed-leader
reconfigure-before-commit two-uncommitted-voter-sets voter-without-directory prevote-is-vote
prevote-under-live-leader snapshot-off-by-one fenced-joins-isr skip-partition-epoch hw-over-committed-isr
truncate-to-high-watermark hw-under-min-isr unclean-keeps-elr elect-dead-last-leader election-wipes-elr
elr-outside-replicas reassign-below-min-isr two-min-isrs unfence-at-once bump-on-shrink drop-check-quorum drop-prevote
drop-end-quorum new-epoch-same-process fenced-init-aborts epoch-stays timeout-keeps-epoch act-on-uncommitted
failover-forgets-markers marker-epoch-equal marker-needs-state late-answer-joins stable-is-inclusive
deposed-responds fenced-twice abort-known-transaction state-before-append batch-needs-marker observer-never-campaigns
ignore-new-voters
""".split())

# Why simulated clusters keep their promises with these mutations.
HARMLESS = {
    "drop-end-quorum": "the followers notice it later by a timeout",
    "add-before-caught-up": "a voter that is far behind only delays commits",
    "removed-leader-leads": "it does not count itself, so its commits are still on a majority",
    "unfence-at-once": "the broker itself ignores metadata from before its registration (L6)",
    "new-epoch-same-process": "the process only has to register again",
    "bump-on-shrink": "there is only one more leader epoch than necessary",
}


def row(cells):
    return "| " + " | ".join(str(cell) for cell in cells) + " |"


def table(header, rows):
    return "\n".join([row(header), row("---" for _ in header), *map(row, rows)])


def models(outcomes):
    header = ["model", "tier", "states", "depth", "s", "states/s", "verdict", "bounds"]
    rows = []
    for it in outcomes:
        rate = it["unique"] / max(it["seconds"], 1e-3)
        rows.append([f"`{it['model']}`", it["tier"], f"{it['unique']:,}", it["depth"], f"{it['seconds']:.1f}",
                     f"{rate:,.0f}", it["verdict"], it["bounds"]])
    for tier in dict.fromkeys(it["tier"] for it in outcomes):
        chosen = [it for it in outcomes if it["tier"] == tier]
        states, seconds = sum(it["unique"] for it in chosen), sum(it["seconds"] for it in chosen)
        rows.append([f"all of {tier}", tier, f"{states:,}", "", f"{seconds:.0f}", "", "", ""])
    return table(header, rows)


def tlc_mutations():
    """TLC's results by the name of the mutation."""
    found = {}
    for path in sorted(RESULTS.glob("mutations-*.txt")):
        family = path.stem.removeprefix("mutations-")
        for line in path.read_text().splitlines()[1:]:
            cells = re.split(r"\s{2,}", line.strip())
            if len(cells) < 4:
                continue
            name, violated, states = cells[:3]
            steps = f", {cells[3]} steps" if len(cells) > 4 else ""
            said = "survives" if violated == "survives" else violated
            found.setdefault(name, []).append(f"{family}: {said}, {int(states):,} states{steps}, {cells[-1]} s")
    return found


def mutations(checked, simulated):
    simulated = {it["mutation"]: it for it in simulated}
    tlc = tlc_mutations()
    names = list(dict.fromkeys([it["mutation"] for it in checked] + list(simulated) + list(tlc)))
    rows = []
    for name in names:
        judged = [it for it in checked if it["mutation"] == name]
        exhaustive = "<br>".join(
            f"{it['model']}: {it['violated'] or 'survives'}, {it['unique']:,} states"
            + (f", {len(it['trace'])} steps" if it["trace"] else "") + f", {it['seconds']:.1f} s" for it in judged)
        sim, said = simulated.get(name), "-"
        if sim and sim["property"]:
            said = f"{sim['property']}, seed {sim['seed']}, {sim['seconds']:.0f} s"
        elif sim:
            said = f"survives {sim['seeds']:,} seeds" + (f": {HARMLESS[name]}" if name in HARMLESS else "")
        rows.append([f"`{name}`", exhaustive or "-", said, "<br>".join(tlc.get(name, [])) or "-"])
    return table(["mutation", "exhaustive", "simulation", "TLC"], rows)


def invented(rows):
    names = re.findall(r"^\| `([^`]+)` \| .* \| .* \| .* \|$", rows, re.M)
    return ", ".join(f"`{name}`" for name in names if name not in KNOWN)


def simulation(path):
    """The totals, which are the last line."""
    last = contents(path).strip().rpartition("\n")[2]
    if not last:
        sys.exit(f"{path} is empty: expected what kraft-simulation prints")
    return re.sub(r"\d{4,}", lambda number: f"{int(number[0]):,}", last) + "."


def rows_of(text):
    """The rows of models and mutations, by name."""
    return {found[1]: found[0] for found in re.finditer(r"^\| (`[^`]+`) \|.*$", text, re.M)}


def merged(old, new):
    """The row with its new cells. Results of checkers that did not run stay."""
    pairs = zip(old.strip("| ").split(" | "), new.strip("| ").split(" | "))
    return row(before if now == "-" else now for before, now in pairs)


def with_rows(old, new):
    """A table with the rows of another, which replace those with the same name, or are inserted behind their neighbours."""
    before = None
    for name, line in rows_of(new).items():
        there = rows_of(old)
        if name in there:
            old = old.replace(there[name], merged(there[name], line))
        else:
            neighbour = there[before or list(there)[-1]]
            old = old.replace(neighbour, neighbour + "\n" + line)
        before = name
    return old


def updated(old, new):
    """The old page with the new one's rows."""
    title = "## Mutations"
    (old, _, old_mutations), (new, _, new_mutations) = old.partition(title), new.partition(title)
    old_mutations = with_rows(old_mutations, new_mutations)
    list_of_names = lambda found: f"{found[1]}{invented(old_mutations)}."
    old_mutations = re.sub(r"(derived from the rules: ).*", list_of_names, old_mutations)
    old = with_rows(old, new) + title + old_mutations
    section = re.compile(r"^## Simulation$.*?(?=^## |\Z)", re.M | re.S)
    if simulated := section.search(new):
        old = section.sub(lambda _: simulated[0], old)
    return re.sub(r"^\| all of (\w+) \|.*$", lambda found: total(old, found), old, flags=re.M)


def rewritten(old, new):
    """The new page, with the old one's tiers that have not run, and its sections from other reports and scripts."""
    for tier in re.findall(r"^\| all of (\w+) \|", old, re.M):
        if f"| all of {tier} |" not in new:
            *rows, sums = re.findall(rf"^\| [^|]+ \| {tier} \|.*\n", old, re.M)
            there, totals = names(new), "".join(re.findall(r"^\| all of .*\n", new, re.M))
            kept = "".join(line for line in rows if not names(line) & there)
            new = new.replace(totals, kept + totals + sums)
    for section in re.finditer(r"^(## [^\n]*\n).*?(?=^## |\Z)", old, re.M | re.S):
        if section[1] not in new:
            new = new.replace("## Mutations\n", section[0] + "## Mutations\n")
    return new


def total(text, found):
    """The row with the sums of a tier."""
    cells = [row.strip("| ").split(" | ") for row in rows_of(text).values()]
    chosen = [it for it in cells if it[1] == found[1]]
    states = sum(int(it[2].replace(",", "")) for it in chosen)
    seconds = sum(float(it[4]) for it in chosen)
    return re.sub(r"(all of \w+ \| \w+) \| [\d,]+ \|  \| \d+", rf"\1 | {states:,} |  | {seconds:.0f}", found[0])


def names(page):
    """The models and mutations on a page."""
    return set(re.findall(r"^\| (`[^`]+`) \|", page, re.M))


def contents(path):
    try:
        return pathlib.Path(path).read_text(errors="replace")
    except OSError as error:
        sys.exit(f"{path}: {error.strerror}")


def read(path, command, fields, has_mutations):
    """The entries of a report of this command. Those of another would overwrite the wrong rows."""
    def fits(entry):
        return isinstance(entry, dict) and fields <= entry.keys() and bool(entry["mutation"]) == has_mutations

    wrong = f"{path} is not the JSON of `{command} --report`"
    try:
        entries = json.loads(contents(path))
    except ValueError as error:
        sys.exit(f"{wrong}: {error}")
    if not isinstance(entries, list) or not entries or not all(map(fits, entries)):
        sys.exit(wrong)
    return entries


def checked(asked):
    """The outcomes of all reports. The models of the deep tier have a report each."""
    return [outcome for path in asked.check for outcome in read(path, "kraft check", OUTCOME, has_mutations=False)]


def first_steps(outcomes):
    """The file of the first steps, with those of these models replaced."""
    blocks = re.split(r"\n{2,}", STEPS.read_text().strip()) if STEPS.exists() else []
    models = {block.partition(":")[0]: block for block in blocks}
    for it in outcomes:
        if it["first_steps"]:
            models[it["model"]] = "\n".join([f"{it['model']}: {it['unique']:,} states", *it["first_steps"]]).strip()
    return "\n\n".join(models.values()) + "\n"


def page(asked):
    parts = ["# Results of all checks\n",
             "`tables.py` writes this page from the reports of [the checkers](../../../docs/internals/checking.md). The seconds are "
             "those of one thread on a shared machine with two cores, and can be several times those of an idle one. "
             "`quorum-deep-net` needs 5 GB of memory.\n",
             "## Models, checked completely within their bounds\n"]
    parts.append(models(checked(asked)) + "\n")
    judged = mutations(
        read(asked.mutations, "kraft check --mutate NAME", OUTCOME, has_mutations=True) if asked.mutations else [],
        read(asked.sim_mutations, "kraft-simulation --bug NAME", SEARCH, has_mutations=True) if asked.sim_mutations else [])
    if asked.sim:
        parts += ["## Simulation\n", simulation(asked.sim) + "\n"]
    parts += ["## Mutations\n",
              "Each row is a bug from `model/src/rules.rs` that was injected into the protocol. The cells have the invariant that "
              "each checker found violated. Bugs that affect only availability must violate none. Most of these bugs have "
              f"existed in other systems. The following ones were derived from the rules: {invented(judged)}.\n",
              judged + "\n"]
    return "\n".join(parts)


def explained(outcomes, reasons):
    """The reasons for the quick models that behave differently, for the commit's message. Ends the program if one has none."""
    rows, said, unexplained = rows_of(PAGE.read_text()), [], []
    for it in outcomes:
        cells = rows.get(f"`{it['model']}`", "").strip("| ").split(" | ")
        if it["tier"] == "quick" and cells[-1] == it["bounds"] and cells[2] != f"{it['unique']:,}":
            change = f"{it['model']} has {it['unique']:,} states instead of {cells[2]}"
            why = [text for name, _, text in (reason.partition(": ") for reason in reasons)
                   if text.strip() and fnmatch.fnmatch(it["model"], name)]
            said += [f"{change}: {text}" for text in why]
            unexplained += [] if why else [change]
    if unexplained:
        sys.exit("\n".join([*unexplained, "Nothing is written. Find the first step that differs: KRAFT_TEST_ALL_MODELS=1 cargo test "
                            "--workspace --test models. If its decision is right, add --because 'MODEL: REASON'."]))
    return said


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--check", default=[], nargs="+")
    parser.add_argument("--mutations")
    parser.add_argument("--sim")
    parser.add_argument("--sim-mutations")
    parser.add_argument("--update", action="store_true")
    parser.add_argument("--because", default=[], action="append", metavar="'MODEL: REASON'")
    parser.add_argument("--compare", action="store_true")
    asked = parser.parse_args()
    if not asked.update and not (asked.check and asked.mutations):
        parser.error("--check and --mutations are required without --update")
    text = page(asked)
    if not asked.compare:
        if failed := [f"{it['model']} is {it['verdict']}" for it in checked(asked) if it["verdict"] != "holds"]:
            sys.exit("\n".join([*failed, "Nothing is written: the page lists only models that hold in all their states."]))
        if reasons := explained(checked(asked), asked.because):
            print("For the commit's message:", *reasons, sep="\n")
        STEPS.write_text(first_steps(checked(asked)))
        PAGE.write_text((updated if asked.update else rewritten)(PAGE.read_text(), text))
        return
    # A quick run has fewer results than the page, and each of them must be on it.
    documented = PAGE.read_text()
    wrong = [f"{name} is not in model/check/results/proof.md: run model/check/results/tables.py" for name in sorted(names(text) - names(documented))]
    rows = rows_of(documented)
    for it in checked(asked):
        found = rows.get(f"`{it['model']}`")
        if found and found.split(" | ")[2] != f"{it['unique']:,}":
            wrong.append(f"{it['model']} has {it['unique']:,} states, and model/check/results/proof.md {found.split(' | ')[2]}. To see the first "
                         "step that differs: KRAFT_TEST_ALL_MODELS=1 cargo test --workspace --test models")
    sys.exit("\n".join(wrong) or None)


if __name__ == "__main__":
    main()
