"""Runs the checks of .ci/checks.toml, for .ci/run and .ci/long.

`table` reads the checks, `machine` says what this machine lacks for one, `schedule` runs them in their lanes, `results`
keeps .ci/results.md, `repository` asks git what has changed, and `commands` has the two command lines.
"""
