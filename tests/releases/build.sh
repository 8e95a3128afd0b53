#!/usr/bin/env bash
# Builds the program of an earlier release, once, and prints its path: tests/releases/build.sh COMMIT
set -euo pipefail
cd "$(dirname "$0")/../.."
commit=${1:?usage: tests/releases/build.sh COMMIT}
home=$PWD/target/releases/$commit

if [ ! -x "$home/kraft" ]; then
  rm -rf "$home"
  mkdir -p "$home/source"
  git archive "$commit" | tar -x -C "$home/source"
  (cd "$home/source" && CARGO_PROFILE_RELEASE_DEBUG=0 CARGO_TARGET_DIR=target cargo build --quiet --locked --release --package kraft)
  mv "$home/source/target/release/kraft" "$home/kraft"
  rm -rf "$home/source"
fi
echo "$home/kraft"
