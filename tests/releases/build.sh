#!/usr/bin/env bash
# Builds the program of an earlier release, once, and prints its path: tests/releases/build.sh COMMIT
set -euo pipefail
cd "$(dirname "$0")/../.."
commit=${1:?usage: tests/releases/build.sh COMMIT}
program=$PWD/target/releases/$commit/kraft
# The releases share their dependencies.
export CARGO_TARGET_DIR=$PWD/target/releases/build CARGO_PROFILE_RELEASE_DEBUG=0

if [ ! -x "$program" ]; then
  # Outside this checkout, cargo finds only the flags in the release's own .cargo.
  source=$(mktemp -d)
  trap 'rm -rf "$source"' EXIT
  mkdir -p "$(dirname "$program")"
  # With new times, or cargo would take the crates of another release for these.
  git archive "$commit" | tar -xm -C "$source"
  (cd "$source" && cargo build --quiet --locked --release --package kraft)
  cp "$CARGO_TARGET_DIR/release/kraft" "$program"
fi
echo "$program"
