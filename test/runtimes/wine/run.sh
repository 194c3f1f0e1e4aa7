#!/usr/bin/env bash
# Runs a Windows program. Under Wine, Node cannot use Unix pipes, so its output goes through files.
output=$(mktemp -d)
trap 'rm -r "$output"' EXIT
NODE_OPTIONS='--require W:/workarounds.cjs' wine "$@" </dev/null >"$output/out" 2>"$output/err"
status=$?
cat "$output/out"
cat "$output/err" >&2
exit $status
