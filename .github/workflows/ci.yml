name: CI

on:
  push:
    branches: [main]
  pull_request:
  # The release workflow runs these checks before it publishes.
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  checks:
    runs-on: ubuntu-latest
    # Debian 12, whose compiler reproduces the WebAssembly files. The script installs it as root.
    container:
      image: node:20-bookworm
      # Tests kill processes, whose children have to be reaped.
      options: --init
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          # The test of upgrades builds the previous release from the history.
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: npm install --global "$(node --print 'require("./package.json").packageManager')"
      - run: .ci/run
