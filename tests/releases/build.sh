#!/usr/bin/env bash
# Builds the program of an earlier release, once, and prints its path: tests/releases/build.sh COMMIT [dev]
# With `dev` it is a debug build: enough for an upgrade, though not for a benchmark, and ready much sooner.
set -euo pipefail
cd "$(dirname "$0")/../.."
commit=${1:?usage: tests/releases/build.sh COMMIT [dev]}
home=$PWD/target/releases/$commit
case ${2:-release} in
  release) program=$home/kraft built=release options=(--release --package kraft) ;;
  dev) program=$home/debug/kraft built=debug options=(--workspace --bin kraft) ;;
  *) echo "usage: tests/releases/build.sh COMMIT [dev]" >&2 && exit 2 ;;
esac
# The releases share their dependencies.
export CARGO_TARGET_DIR=$PWD/target/releases/build CARGO_PROFILE_RELEASE_DEBUG=0 CARGO_PROFILE_DEV_DEBUG=0

if [ ! -x "$program" ]; then
  # Outside this checkout, cargo finds only the flags in the release's own .cargo.
  source=$(mktemp -d)
  trap 'rm -rf "$source"' EXIT
  mkdir -p "$(dirname "$program")"
  # With new times, or cargo would take the crates of another release for these.
  git archive "$commit" | tar -xm -C "$source"
  (cd "$source" && cargo build --quiet --locked "${options[@]}")
  cp "$CARGO_TARGET_DIR/$built/kraft" "$program"
fi
echo "$program"
