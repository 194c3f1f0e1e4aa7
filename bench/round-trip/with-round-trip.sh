#!/usr/bin/env bash
# Runs a command in a network namespace of its own, in which all traffic to 127.0.0.1 has a round trip
# of the given length. It needs Linux, root, cc and iproute2. It does not need the kernel's netem,
# which many virtual machines lack.
#
# Usage: with-round-trip.sh MICROSECONDS COMMAND...
set -eu
if [ -z "${QL_BENCH_HAS_ROUND_TRIP:-}" ]; then
  QL_BENCH_HAS_ROUND_TRIP=1 exec unshare --net bash "$0" "$@"
fi
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cc -O2 -o "$work/delay" "$(dirname "$0")/delay.c"
ip link set lo up
ip tuntap add slow mode tun
ip link set slow mtu 65000 txqueuelen 10000 up
sysctl -qw net.ipv4.conf.slow.{route_localnet,accept_local}=1 net.ipv4.conf.{all,slow}.rp_filter=0
# A packet that this machine sends goes to the device, and is delivered when it comes back from there.
ip route add 127.0.0.0/8 dev slow src 127.0.0.1 table 100
ip rule add pref 10 iif lo lookup 100
ip rule add pref 20 lookup local
ip rule del pref 0
# The high priority keeps the delay constant while the load uses all cores.
nice -n -15 "$work/delay" slow $(($1 / 2)) &
shift
"$@"
