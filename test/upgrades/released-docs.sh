#!/usr/bin/env bash
# Runs the examples in the docs of a release, unchanged, against the committed code. It clones the
# repository, replaces the clone's pages with those of the release, and runs the usual checks of
# the docs there.
#
# Usage: bash test/upgrades/released-docs.sh COMMIT [CHECK...]. Default: all checks.
set -euo pipefail

commit=${1:?Pass the commit of a release.}
shift
[ $# -gt 0 ] || set -- programs commands tutorial orms prisma http projects

check_programs() { npx vitest run test/docs/examples.test.ts -t 'examples of README and docs'; }
check_commands() { npx vitest run test/docs/commands.test.ts -t 'accepts every command'; }
check_tutorial() { npx vitest run test/docs/tutorial.test.ts; }
check_orms() { node test/adapters/run.mjs --orms docs; }
check_prisma() { node test/adapters/run.mjs prisma-client.test.js; }
check_http() { node test/http-clients/run.mjs docs; }
check_projects() { node test/consumers/run.mjs esbuild webpack vite next nest offline; }

clone=$(mktemp -d)
trap 'rm -rf "$clone"' EXIT
git clone --quiet "$(dirname "$0")/../.." "$clone"
cd "$clone"
npm ci --prefer-offline --no-audit --no-fund
npm run --silent build
git restore --source "$commit" -- 'docs/*.md' README.md packages/quorumlite/README.md

# An example may be changed here only by an upgrade step that the changelog or a changeset lists.

failed=()
for name in "$@"; do "check_$name" || failed+=("$name"); done
[ ${#failed[@]} -eq 0 ] || { echo "These checks failed: ${failed[*]}" >&2 && exit 1; }
