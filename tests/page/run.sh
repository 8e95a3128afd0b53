#!/usr/bin/env bash
# Tests the live page in headless Chromium: tests/page/run.sh [PICTURE.png]. KRAFT is the kraft binary, by default that
# of the last debug build; CHROMIUM is the browser.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
export KRAFT=${KRAFT:-$root/target/debug/kraft}
export MODULES=$root/target/page

if ! CHROMIUM=${CHROMIUM:-$(command -v chromium || command -v google-chrome)}; then
  echo "install chromium (and fonts-inter for a picture), or set CHROMIUM"
  exit 1
fi
export CHROMIUM
[ -d "$MODULES/node_modules/playwright-core" ] ||
  npm install --silent --no-audit --no-fund --prefix "$MODULES" playwright-core@1
exec node "$root/tests/page/test.mjs" "$@"
