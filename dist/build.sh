#!/usr/bin/env bash
# Builds kraft's packages: dist/build.sh [--target TARGET] [program] [image] [deb] [python] [java] [node], by default all
# that the target has. They go to target/dist, or with --target to target/dist/TARGET, and all have the same program.
# KRAFT names one to use instead of building it; KRAFT_PGO=0 builds it without a profile. docs/internals/publishing.md
# lists the tools for each target.
set -euo pipefail
cd "$(dirname "$0")/.."
fail() {
  echo "dist/build.sh: $*" >&2
  exit 2
}

case $(uname -sm) in
  "Darwin arm64") host=aarch64-apple-darwin ;;
  "Darwin x86_64") host=x86_64-apple-darwin ;;
  MINGW* | MSYS* | CYGWIN*) fail "kraft does not run on Windows: build it in WSL 2" ;;
  *) host=$(uname -m)-unknown-$(uname -s | tr '[:upper:]' '[:lower:]')-gnu ;;
esac
target=$host out=$PWD/target/dist
if [ "${1:-}" = --target ]; then
  [ $# -gt 1 ] || fail "--target needs a value"
  target=$2 out=$out/$2
  shift 2
fi
machine=${target%%-*}
case $target in
  x86_64-unknown-linux-gnu) os=linux cpu=x64 wheel=manylinux2014_x86_64.musllinux_1_1_x86_64 ;;
  aarch64-unknown-linux-gnu) os=linux cpu=arm64 wheel=manylinux2014_aarch64.musllinux_1_1_aarch64 ;;
  aarch64-apple-darwin) os=darwin cpu=arm64 wheel=macosx_13_0_arm64 ;;
  x86_64-apple-darwin) os=darwin cpu=x64 wheel=macosx_13_0_x86_64 ;;
  *) fail "no packages for $target: choose from" {x86_64,aarch64}-{unknown-linux-gnu,apple-darwin} ;;
esac
possible=(program python java node)
if [ "$target" = "$host" ] && [ $os = linux ]; then
  possible+=(image deb)
fi
if [ $# = 0 ]; then
  set -- "${possible[@]}"
  if ! command -v mvn > /dev/null && [[ " $* " != *" image "* ]]; then
    echo "the jar is left out, because Maven is missing" >&2
    set -- program python node
  fi
fi
by_engine="docker build --platform linux/${cpu/x64/amd64} --tag kraft-kafka --tag kraft-kafka:8.3.0 ."
if [[ $host = *-darwin && $os = linux && -z ${KRAFT:-} ]]; then
  fail "a Mac compiles for Linux only in a container. This builds the image, with the program in /usr/bin: $by_engine"
fi
for package in "$@"; do
  if [ "$package" = image ] && [[ " ${possible[*]} " != *" image "* || ! -x /bin/bash-static || ! -x /bin/busybox ]]; then
    fail "the image needs the target's Linux, with Debian's bash-static and busybox-static. On any system, run: $by_engine"
  fi
  [[ " ${possible[*]} " = *" $package "* ]] || fail "'$package' cannot be built for $target here: choose from ${possible[*]}"
done

has_glibc() { printf 'glibc %s\n%s\n' "$1" "$(getconf GNU_LIBC_VERSION)" | sort --check=quiet --version-sort; }

# The program for Linux is static. It loads no library of its host, not even for names (node/platform/src/names.rs).
for_linux() {
  has_glibc 2.34 || fail "a static program with this glibc would load its host's modules for names: build with glibc 2.34 or later"
  # Without the kernel's own random numbers as the only source, a static program needs /dev/random. A panic ends the process,
  # so that nothing reads unwind tables. The compiler still writes some, which cli/build.rs lets the linker drop.
  local flags='-C target-feature=+crt-static -C force-unwind-tables=no --cfg getrandom_backend="linux_getrandom"'
  if [ "$target" != "$host" ]; then
    local gcc=$machine-linux-gnu-gcc
    command -v "$gcc" > /dev/null || fail "$gcc is missing: on Debian, install gcc-${machine/_/-}-linux-gnu"
    flags+=" -C linker=$gcc"
  fi
  if [ "$target" = "$host" ] && [ "${KRAFT_PGO:-1}" != 0 ]; then
    flags+=" $(RUSTFLAGS=$flags dist/pgo/profile.sh "$target")"
  fi
  RUSTFLAGS=$flags cargo build "$@"
}
for_darwin() {
  export MACOSX_DEPLOYMENT_TARGET=13.0
  if [[ $host = *-darwin ]]; then
    cargo build "$@"
  else
    command -v cargo-zigbuild > /dev/null || fail "cargo-zigbuild is missing: pip install cargo-zigbuild ziglang"
    cargo zigbuild "$@"
  fi
}

mkdir -p "$out"
if [ -z "${KRAFT:-}" ]; then
  [ -d "$(rustc --print target-libdir --target "$target")" ] || fail "Rust has no library for $target: rustup target add $target"
  "for_$os" --locked --package kraft --profile dist --target "$target"
  KRAFT=${CARGO_TARGET_DIR:-target}/$target/dist/kraft
fi
dist/notices.py "$KRAFT" "$target" > "$out/NOTICES.new"
mv "$out/NOTICES.new" "$out/NOTICES.txt"
cp LICENSE "$out"
[ "$KRAFT" -ef "$out/kraft" ] || install "$KRAFT" "$out/kraft"
export KRAFT=$out/kraft

# Copies a kit to where it is packed, together with the licences.
stage() {
  rm -rf "${out:?}/$1"
  cp -R "kits/$1" "$out/$1"
  cp LICENSE "$out/NOTICES.txt" "$out/$1"
}

program() { :; }
image() { dist/image/build.py "$KRAFT" "$out/kraft-image.tar"; }
deb() { dist/deb/build.sh "$KRAFT" "$out"; }
python() {
  stage python
  KRAFT_WHEEL_PLATFORM=$wheel python3 -m pip wheel --quiet --no-deps --wheel-dir "$out" "$out/python"
}
java() {
  mkdir -p "$out/resources/kraft" "$out/resources/META-INF"
  cp "$out/NOTICES.txt" "$out/resources/META-INF"
  local name=kraft-$machine
  [ $os = linux ] || name=kraft-$os-$machine
  cp "$KRAFT" "$out/resources/kraft/$name"
  mvn -q -B -f kits/java/pom.xml "-DbuildDirectory=$out/java" "-Dprograms=$out/resources" -DskipTests package
  cp "$out"/java/*.jar "$out"
}
node() {
  stage node
  cp "$KRAFT" "$out/node/bin/kraft"
  # This file is for one system, so it must not take the name on npm. dist/registries/build.py makes the packages for that.
  (cd "$out/node" && npm pkg set --json private=true)
  (cd "$out/node" && npm pkg set "os[0]=$os" "cpu[0]=$cpu" && npm pack --silent --pack-destination "$out" > /dev/null)
}

for package in "$@"; do
  "$package"
done
ls -l "$out" | awk '$1 ~ /^-/ { print $5, $9 }'
