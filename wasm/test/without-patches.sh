#!/bin/bash
# Checks that every SQLite patch is needed: the test that it names must pass with all patches, and fail without that one.
# Usage: without-patches.sh [NAME...], where NAME is the start of a file name in wasm/patches. The default is all patches.
set -euo pipefail
cd "$(dirname "$0")/../.."
root=$PWD

patches=()
for name in "${@:-}"; do patches+=(wasm/patches/"$name"*); done
ls "${patches[@]}" > /dev/null
bash wasm/fetch-sqlite.sh

# Works in a copy, so that the repository never contains a wrong module. Its workspace links are relative, and point into the copy.
copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
cp -RP packages test wasm package.json tsconfig.base.json vitest.config.ts "$copy/"
mkdir "$copy/node_modules"
for module in node_modules/*; do
  case "$module" in
    node_modules/@quorumlite | node_modules/quorumlite) cp -RP "$module" "$copy/$module" ;;
    *) ln -s "$root/$module" "$copy/$module" ;;
  esac
done
cd "$copy"

build() {
  bash wasm/build.sh --unoptimized && cp wasm/build/quorumlite.wasm packages/core/sqlite/wasm/
}

# expect_outcome passed|failed PATCH: runs the patch's test. RunReporter writes the results, so a test that does not run has neither.
expect_outcome() {
  local file name outcome="did not run"
  file=$(sed -n 's/^Test-File: //p' "$root/$2")
  name=$(sed -n 's/^Test-Name: //p' "$root/$2")
  : > results.txt
  if [ -n "$file" ] && [ -n "$name" ]; then
    QL_RESULTS=$copy/results.txt node node_modules/vitest/vitest.mjs run "$file" -t "$name" --no-cache > vitest.log 2>&1 || true
  fi
  if grep -q '^passed: ' results.txt; then outcome=passed; fi
  if grep -q '^failed: ' results.txt; then outcome=failed; fi
  echo "  $outcome: $name"
  [ "$outcome" = "$1" ] && return
  cat vitest.log >&2
  echo "the test of $2 should have $1" >&2
  exit 1
}

echo "with all patches"
build
for patch in "${patches[@]}"; do expect_outcome passed "$patch"; done
for patch in "${patches[@]}"; do
  echo "without $patch"
  rm "$patch"
  # Our code uses fields that patches 12 and 16 add, so nothing can be built without those.
  if [[ "$patch" = */1[26]-* ]] && ! build 2> /dev/null; then
    echo "  does not build"
  else
    build
    expect_outcome failed "$patch"
  fi
  cp "$root/$patch" "$patch"
done
echo "each of these patches is needed"
