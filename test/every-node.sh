#!/usr/bin/env bash
# Runs the built packages on another version of Node: bash test/every-node.sh 24. Installs it with npx if necessary.
set -euo pipefail
cd "$(dirname "$0")/.."
version=$1
if [ "$(node -p 'process.versions.node.split(".")[0]')" = "$version" ]; then
  exec node test/every-node.mjs "$version"
fi
exec npx -y -p "node@$version" node test/every-node.mjs "$version"
