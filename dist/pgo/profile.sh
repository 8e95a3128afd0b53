#!/usr/bin/env bash
# Profile-guided optimisation: dist/pgo/profile.sh TARGET builds a kraft that counts its branches, trains it, and prints the
# flags by which rustc uses the counts. RUSTFLAGS must be those of that later build.
set -euo pipefail
cd "$(dirname "$0")/../.."
target=${1:?usage: dist/pgo/profile.sh TARGET}
profdata=${LLVM_PROFDATA:-$(rustc --print target-libdir)/../bin/llvm-profdata}
home=$(realpath -m "${CARGO_TARGET_DIR:-target}/pgo")
skip() {
  echo "the program gets no profile-guided optimisation, because $*" >&2
  exit 0
}
command -v "$profdata" > /dev/null || skip "llvm-profdata is missing: run 'rustup component add llvm-tools', or set LLVM_PROFDATA"
# Cargo splits flags at spaces, and the linker's driver at commas.
[[ $home != *[[:space:],]* ]] || skip "'$home' has a space or a comma: set CARGO_TARGET_DIR to a path without them"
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

# The kernel maps code in blocks of 64 KB or more, so an idle node is smaller if its functions lie together.
for stage in "${stages[@]}"; do
  "$profdata" show --covered "$counts/$stage.profdata" | sed 's/.*;//' | sort
done | awk '!seen[$0]++' > "$counts/order"
ordered=link-arg=-Wl,--symbol-ordering-file=$counts/order,--no-warn-symbol-ordering,-z,keep-text-section-prefix
if rustc -C "$ordered" -o "$counts/probe" - <<< 'fn main() {}' 2> "$counts/probe.txt"; then
  echo -n " -C $ordered"
else
  echo "idle nodes will need more memory, because this linker cannot order functions as LLD does: see $counts/probe.txt" >&2
fi
