#!/usr/bin/env bash
# Compares kraft's readers of properties and JAAS with those of Java and Kafka, on new random inputs.
#
#   tests/files/compare.sh [CASES [SEED]]    so many cases of each kind; by default 20000
#   tests/files/compare.sh --record          writes recorded.jsonl, which `cargo test` uses without Java
set -euo pipefail
cd "$(dirname "$0")/../.."
libraries=$(cd tests && python3 -c 'import harness; print(harness.kafka_libraries())')
cases() {
  java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp "$libraries/*" tests/files/Cases.java "$@"
}
if [ "${1:-}" = --record ]; then
  cases 1 300 > tests/files/recorded.jsonl
  exit
fi
seed=${2:-$RANDOM}
echo "seed $seed"
KRAFT_TEST_JAVA_CASES=$(mktemp)
export KRAFT_TEST_JAVA_CASES
trap 'rm "$KRAFT_TEST_JAVA_CASES"' EXIT
cases "$seed" "${1:-20000}" > "$KRAFT_TEST_JAVA_CASES"
cargo test --workspace --test program -- --nocapture java_files::generated_
