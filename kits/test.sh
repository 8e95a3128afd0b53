#!/usr/bin/env bash
# Tests the kits as their users install them: kits/test.sh [python] [node] [go] [java] [rust]. Each runs its own tests,
# its column of the table in docs/kits.md, and the examples of its page.
# KRAFT is the kraft binary, by default that of the last debug build.
set -euo pipefail
cd "$(dirname "$0")"
export KRAFT=${KRAFT:-$PWD/../target/debug/kraft}
work=$PWD/../target/kits
mkdir -p "$work"

python() {
  [ -x "$work/venv/bin/pip" ] || python3 -m venv "$work/venv"
  "$work/venv/bin/pip" install --quiet pytest confluent-kafka
  rm -f "$work"/*.whl
  "$work/venv/bin/pip" wheel --quiet --no-deps --wheel-dir "$work" ./python
  "$work/venv/bin/pip" install --quiet --force-reinstall "$work"/*.whl
  (cd "$work" && env -u KRAFT venv/bin/pytest -q -p no:cacheprovider "$OLDPWD/python/tests")
}
node() {
  rm -rf "$work/node" && cp -r node "$work/node"
  (cd "$work/node" && npm install --silent --no-audit --no-fund && npm test)
}
go() { (cd go && command go test -count=1 ./... && command go -C clienttest test -count=1 ./...); }
java() { mvn -q -B -f java/pom.xml "-DbuildDirectory=$work/java" test; }
# `cargo test --workspace` has its own tests.
rust() { :; }

if [ $# = 1 ]; then
  printf '== %s\n' "$1"
  "$1"
  python3 -B tests/features.py "$1"
else
  [ $# -gt 0 ] || set -- java python node go rust
  # Two at a time, because they often wait. Each one's output stays together.
  printf '%s\n' "$@" | xargs -n 1 -P 2 sh -c './test.sh "$1" > "$0/$1.txt" 2>&1; code=$?; cat "$0/$1.txt"; exit $code' "$work"
fi
