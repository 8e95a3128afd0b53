#!/usr/bin/env bash
# Coverage-guided fuzzing on stable Rust: tests/fuzz/run.sh [SECONDS] [TARGET]..., or tests/fuzz/run.sh --build.
# The instrumentation is LLVM's own and needs no nightly and no sanitizer; a target's memory is bounded
# by its own allocator. Corpora grow in tests/fuzz/corpus, findings land in tests/fuzz/artifacts. Each processor runs one target at a time.
set -euo pipefail
cd "$(dirname "$0")"
export seconds=${1:-20}
shift || true
targets=("$@")
[ ${#targets[@]} -gt 0 ] || targets=(peer_frame kafka_request record_batch segment_recovery login schema registry shell)
# Instruments the crates of the workspace, and takes all others, such as those that decompress, from the build of the
# tests.
export RUSTC_WORKSPACE_WRAPPER=$PWD/rustc.sh
cargo build --quiet --workspace --features kraft-fuzz/targets "${targets[@]/#/--bin=}"
export binaries=../../target/debug
[ "$seconds" != --build ] || exit 0

fuzz() {
  mkdir -p "corpus/$1" "artifacts/$1"
  local result=0 output
  output=$("$binaries/$1" "corpus/$1" "seeds/$1" -artifact_prefix="artifacts/$1/" -max_total_time="$seconds" \
    -rss_limit_mb=2048 -timeout=10 -max_len=65536 -print_final_stats=1 2>&1) || result=1
  printf 'fuzzed %s for %s s\n%s\n' "$1" "$seconds" "$(tail -n 12 <<< "$output")"
  return "$result"
}
export -f fuzz
printf '%s\n' "${targets[@]}" | xargs -P "$(nproc)" -I{} bash -c 'fuzz {}'
