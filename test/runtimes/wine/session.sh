#!/usr/bin/env bash
# Prepares the Wine prefix in the current directory, prints "ready", and keeps the Wine server
# running until standard input is closed. The argument is node.exe.
# runtimes.mjs starts it in a new network namespace.
set -euo pipefail

ip link set lo up
mkdir -p "$WINEPREFIX"
# This stops only the processes of this prefix.
trap 'wineserver --kill' EXIT
wineserver --persistent
wine winecfg -v win10 </dev/null >winecfg.log 2>&1

# On Wine's drive Z:, a program would find Linux's /proc, so the project gets its own drive.
ln -sfn "$PWD" "$WINEPREFIX/dosdevices/w:"

# Rust binaries, such as lz4-napi, need a system library that Wine 8 lacks.
printf 'LIBRARY bcryptprimitives.dll\nEXPORTS\nProcessPrng=advapi32.SystemFunction036\n' >prng.def
ld -m i386pep --shared -e 0 prng.def -o "$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll"

# Wine 8 has VirtualAlloc2, but not the placeholders that V8 reserves with it. If V8 does not find
# the function, it reserves memory as it does on Windows Server 2016.
LC_ALL=C sed -i 's/VirtualAlloc2/VirtualAlloc_/' "$1"

cp "$(dirname "$0")/workarounds.cjs" .
echo ready
cat
