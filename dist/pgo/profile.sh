#!/usr/bin/env bash
# Profile-guided optimisation: dist/pgo/profile.sh TARGET builds a kraft that counts its branches, trains it, and prints the
# flags by which rustc uses the counts. RUSTFLAGS must be those of that later build.
set -euo pipefail
cd "$(dirname "$0")/../.."
target=${1:?usage: dist/pgo/profile.sh TARGET}
profdata=${LLVM_PROFDATA:-$(rustc --print target-libdir)/../bin/llvm-profdata}
if ! command -v "$profdata" > /dev/null; then
  echo "llvm-profdata is missing, so the program gets no profile-guided optimisation:" \
    "run 'rustup component add llvm-tools', or set LLVM_PROFDATA" >&2
  exit 0
fi
home=$(realpath -m "${CARGO_TARGET_DIR:-target}/pgo")
counts=$home/counts

# The counters are a mapped file (%c below), so that killed nodes count, too. That rules out profiles of values.
without_values='-C llvm-args=-disable-vp'
counting="-C profile-generate -C llvm-args=-runtime-counter-relocation $without_values"
# This program needs no LTO. Another profile of Cargo would change the names of its functions.
RUSTFLAGS="${RUSTFLAGS:-} $counting -C lto=off -C linker-plugin-lto=no" \
  cargo build --locked --package kraft --profile dist --target "$target" --target-dir "$home"

rm -rf "$counts"
mkdir "$counts"
stages=(controller node load)
for stage in "${stages[@]}"; do
  LLVM_PROFILE_FILE=$counts/$stage/%c%m.profraw KRAFT=$home/$target/dist/kraft dist/pgo/train.sh "$stage" > "$counts/$stage.txt"
  "$profdata" merge --output "$counts/$stage.profdata" "$counts/$stage"
done
"$profdata" merge --output "$counts/all" "$counts"/*.profdata
echo -n "-C profile-use=$counts/all $without_values"

# The kernel maps code in blocks of 64 KB or more, so an idle node is smaller if its functions lie together. This needs LLD.
if [ "$target" = x86_64-unknown-linux-gnu ]; then
  for stage in "${stages[@]}"; do
    "$profdata" show --covered "$counts/$stage.profdata" | sed 's/.*;//' | sort
  done | awk '!seen[$0]++' > "$counts/order"
  echo -n " -C link-arg=-Wl,--symbol-ordering-file=$counts/order,--no-warn-symbol-ordering,-z,keep-text-section-prefix"
fi
