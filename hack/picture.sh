#!/usr/bin/env bash
# Makes docs/images/report.png: the top of the HTML report of the published bundle of kind. Needs Chromium; CHROMIUM names another binary.
set -euo pipefail
cd "$(dirname "$0")/.."
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
bin/conformance report render reports/kind/v1.37.1/iptables/bundle.tar.gz --format html --to "$folder"
flags=(
  --headless --disable-gpu --no-first-run --user-data-dir="$folder/profile"
  --disable-background-networking --disable-component-update --disable-extensions --disable-sync --no-proxy-server --host-resolver-rules='MAP * ~NOTFOUND'
  --window-size='1200,615' --force-device-scale-factor=1 --hide-scrollbars --disable-lcd-text --lang=en-US
)
[ "$(id -u)" != 0 ] || flags+=(--no-sandbox) # Chromium has no sandbox for root
if ! "${CHROMIUM:-chromium}" "${flags[@]}" --screenshot="$folder/report.png" "file://$folder/report.html" >"$folder/log" 2>&1 || [ ! -s "$folder/report.png" ]; then
  cat "$folder/log" >&2
  exit 1
fi
install -m 644 "$folder/report.png" docs/images/report.png
