# What .ci/run and .ci/nightly share. Every check runs once. The last line of the output has the
# number of checks that passed and failed: each test is one, and so is each command.
#
# The caller lists its parts in DEFAULT_PARTS and OPTIONAL_PARTS, and defines a function for each:
# the part `quick` calls `run_quick`, and the shard `slow-2` calls `run_slow 2`. Before `prepare`, it
# sets QL_SEED, and LIMIT_SECONDS for the whole run.

export CI=true TURBO_TELEMETRY_DISABLED=1 DO_NOT_TRACK=1 QL_SEED

# A line for each check: "passed: NAME", "failed: NAME" or "not run: NAME". Vitest adds its tests,
# and "error: ..." for each error, including those outside any test, such as an unhandled rejection.
QL_RESULTS=$(mktemp)
export QL_RESULTS
BACKGROUND_OUTPUT=$(mktemp)
trap 'rm -f "$QL_RESULTS" "$BACKGROUND_OUTPUT"' EXIT

# select_parts ARGUMENT...: sets PARTS from the command line, or prints the usage and exits.
select_parts() {
  local part
  for part in "$@"; do
    [[ " ${DEFAULT_PARTS[*]} ${OPTIONAL_PARTS[*]} " == *" $part "* ]] && continue
    echo "Usage: $0 [PART...]" >&2
    echo "The default parts are: ${DEFAULT_PARTS[*]}" >&2
    [ ${#OPTIONAL_PARTS[@]} -eq 0 ] || echo "These run only when named: ${OPTIONAL_PARTS[*]}" >&2
    exit 2
  done
  [ $# -gt 0 ] || set -- "${DEFAULT_PARTS[@]}"
  PARTS=("$@")
}

run_parts() {
  local part
  for part in "${PARTS[@]}"; do
    # shellcheck disable=SC2086
    run_${part/-/ } || [ $? -ne 127 ] || record "failed: the part $part is not defined"
  done
  wait
  cat "$BACKGROUND_OUTPUT"
}

# in_background COMMAND...: tests spend much of their time waiting for timers and other processes.
# CPU-bound checks use that time, at the lowest priority so that they delay no test.
in_background() {
  (
    renice -n 19 "$BASHPID" >/dev/null
    "$@"
  ) >>"$BACKGROUND_OUTPUT" 2>&1 &
}

record() { echo "$*" >>"$QL_RESULTS"; }

# check NAME COMMAND...: the exit code 77 means that this machine cannot run the check.
check() {
  local name=$1 began=$SECONDS outcome
  shift
  if [ "$SECONDS" -ge "$LIMIT_SECONDS" ]; then
    record "failed: $name (not run: the $LIMIT_SECONDS s of the run are over)"
    return 1
  fi
  echo "== $name"
  timeout --kill-after=30 $((LIMIT_SECONDS - began)) "$@" </dev/null
  case $? in
    0) outcome=passed ;;
    77) outcome="not run" ;;
    *) outcome=failed ;;
  esac
  record "$outcome: $name"
  echo "== $name: $outcome ($((SECONDS - began)) s)"
  [ "$outcome" != failed ]
}

simulate() { # simulate NAME OPTION...
  check "$1" npm run --silent sim -- --seed "$QL_SEED" "${@:2}"
}

APT=(env DEBIAN_FRONTEND=noninteractive apt-get -y -qq)
[ "$(id -u)" -eq 0 ] || APT=(sudo "${APT[@]}")

# Compilers for WebAssembly and the sanitizers, the sqlite3 shell for comparison, strace, which counts
# syncs, Prometheus, whose promtool tests the alerts, Chromium for the console, nginx as a proxy,
# and PostgreSQL to import from.
install_tools() {
  local packages=(clang-19 lld-19 libclang-rt-19-dev libclang-rt-19-dev-wasm32 wasi-libc patch sqlite3 strace)
  dpkg -s "${packages[@]}" prometheus chromium nginx postgresql >/dev/null 2>&1 && return
  check "apt-get update" "${APT[@]}" update &&
    check "apt-get install" "${APT[@]}" install "${packages[@]}" &&
    check "apt-get install prometheus chromium nginx postgresql" "${APT[@]}" install --no-install-recommends prometheus chromium nginx postgresql
}

# install_from_debian PACKAGE...: does nothing if the packages are already installed.
install_from_debian() {
  dpkg -s "$@" >/dev/null 2>&1 && return
  check "apt-get update" "${APT[@]}" update &&
    check "apt-get install $*" "${APT[@]}" install --no-install-recommends "$@"
}

CONDA_CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/quorumlite

# install_from_conda NAME DIRECTORY PROGRAMS PACKAGE...: puts the programs on the PATH, and installs
# the packages into a cached directory if one of the programs is missing.
install_from_conda() {
  local name=$1 prefix=$CONDA_CACHE/$2 programs=$3
  local program missing=
  shift 3
  PATH=$PATH:$prefix/bin
  for program in $programs; do
    command -v "$program" >/dev/null || missing=yes
  done
  [ -n "$missing" ] || return 0
  if ! command -v micromamba >/dev/null; then
    record "not run: install $name (needs micromamba)"
    return
  fi
  rm -rf "$prefix"
  check "install $name" micromamba create -y -q -p "$prefix" -c conda-forge "$@"
}

# The S3 servers and Litestream, for the tests of the archive. Debian lacks most of them.
install_reference_implementations() {
  install_from_conda "MinIO, SeaweedFS, rclone and Litestream" archive-counterparts \
    "minio weed rclone litestream" litestream=0.5 minio-server seaweedfs=4.18 rclone=1.73
}

# The programs that read the files in examples/deploy and the workflows, for test/deploy.
install_deployment_tools() {
  install_from_conda "Helm, Compose and actionlint" deployment-tools \
    "helm docker-compose actionlint" kubernetes-helm=4 docker-compose actionlint
  install_from_conda "Kubernetes and etcd" kubernetes \
    "kube-apiserver kube-controller-manager kube-scheduler kubectl etcd" \
    kubernetes-server=1.34 kubernetes-client=1.34 etcd
  # These come first, because a machine often has an older Helm or kubectl of its own.
  PATH=$CONDA_CACHE/deployment-tools/bin:$CONDA_CACHE/kubernetes/bin:$PATH
  install_from_debian systemd
}

# Installs what the checks need, or ends the run.
prepare() {
  echo "QL_SEED=$QL_SEED repeats this run."
  if ! { install_tools && check "npm ci" npm ci --no-audit --no-fund; }; then
    record "not run: all other checks"
    finish
  fi
  # An optional sample database.
  if [ -f ../shared/data/chinook.sqlite ]; then
    QL_CHINOOK=$(cd ../shared/data && pwd)
    export QL_CHINOOK
  fi
}

finish() {
  local failed
  failed=$(grep -ac '^failed: ' "$QL_RESULTS")
  echo "== summary ($SECONDS s)"
  grep -a '^not run: ' "$QL_RESULTS"
  grep -a '^error: ' "$QL_RESULTS"
  grep -a '^failed: ' "$QL_RESULTS"
  echo "$(grep -ac '^passed: ' "$QL_RESULTS") passed, $failed failed"
  [ "$failed" -eq 0 ]
  exit
}
