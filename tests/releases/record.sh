#!/usr/bin/env bash
# Records a release for `cargo test --workspace --test cluster releases::`: tests/releases/record.sh COMMIT [PROGRAM]
#
# Writes the folder tests/releases/COMMIT: the clusters, files and volumes that the release stores.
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
KRAFT=$program KRAFT_TEST_RECORD=$work cargo test --workspace --test cluster -- --ignored --exact releases::record
mkdir -p "$here/$1"
cp "$work"/* "$here/$1"
wc -c "$here/$1"/*
