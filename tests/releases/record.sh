#!/usr/bin/env bash
# Records a release for `cargo test --workspace --test cluster releases::`: tests/releases/record.sh COMMIT [PROGRAM]
#
# Writes the folder tests/releases/COMMIT: the list of what the release offers, and the clusters, files and volumes that it stores.
# PROGRAM is the release's kraft; without it, build.sh builds one. Needs GNU tar.
set -euo pipefail
if [ $# -lt 1 ] || [ $# -gt 2 ]; then
  echo "usage: $0 COMMIT [PROGRAM]" >&2
  exit 2
fi
here=$(cd "$(dirname "$0")" && pwd)
program=$(realpath -e "${2:-$("$here/build.sh" "$1")}")
cd "$here/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/source"
git archive "$1" | tar -x -C "$work/source"
KRAFT=$program KRAFT_TEST_SOURCE=$work/source KRAFT_TEST_RECORD=$work/release \
  cargo test --workspace --test cluster -- --ignored --exact releases::record
mkdir -p "$here/$1"
cp "$work"/release/* "$here/$1"
wc -c "$here/$1"/*
