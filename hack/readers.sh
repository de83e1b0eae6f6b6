#!/usr/bin/env bash
# Has a report read by the programs that others read it with: readers.sh [FOLDER]. Needs the Python module junitparser (Debian: python3-junitparser).
set -euo pipefail
cd "$(dirname "$0")/.."
folder=$(mkdir -p "${1:-conformance-report/readers}" && cd "${1:-conformance-report/readers}" && pwd)
bin/conformance run --report-dir "$folder" --metrics "$folder/metrics.txt" --fault lower-band-first,no-affinity >"$folder/run.log" || [ $? -eq 1 ]
# Installing these packages would start servers on all addresses, so they are only unpacked.
servers=$PWD/bin/_prometheus
PATH=$PATH:$servers/usr/bin
for package in prometheus-node-exporter prometheus-pushgateway; do
  command -v $package >/dev/null || (mkdir -p "$servers" && cd "$servers" && apt-get download -q $package && dpkg -x "$package"_*.deb .) || {
    echo "readers: cannot download $package; run apt-get update, or put a program of that name in PATH" >&2
    exit 64
  }
done
(cd hack/readers && CONFORMANCE=$PWD/../../bin/conformance REPORT=$folder go test -count=1 ./...)
python=
for candidate in python3 /usr/bin/python3; do
  if "$candidate" -c 'import junitparser' 2>/dev/null; then
    python=$candidate
    break
  fi
done
if [ -z "$python" ]; then
  echo "readers: the Python module junitparser is missing; install it (Debian: apt-get install python3-junitparser)" >&2
  exit 64
fi
"$python" - "$folder" <<'END'
import json
import sys

from junitparser import JUnitXml

folder = sys.argv[1]
checks = json.load(open(folder + "/report.json"))["checks"]
read = JUnitXml.fromfile(folder + "/junit_01.xml")
cases = [case.classname + ": " + case.name for suite in read for case in suite]
print(f"junitparser: {len(cases)} cases, {read.failures} failures, {read.errors} errors")
effects = [check.get("effect") for check in checks]
counted = 0 < read.failures == effects.count("non-conformant") and read.errors == effects.count("unknown")
if len(cases) != len(checks) or len(set(cases)) != len(cases) or not counted:
    sys.exit("readers: junitparser does not read what the report says")
END
