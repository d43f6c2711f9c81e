#!/usr/bin/env bash
# Tests the pages of `ringraft bench` in Chromium: bash tools/tests/report_page.sh [BINARY [DIRECTORY]]
# DIRECTORY keeps the pages, and a screenshot of each. Needs chromium and redis-server.
set -euo pipefail
name=report-page
# shellcheck source=tools/tests/with_python.sh
source "$(dirname "${BASH_SOURCE[0]}")/with_python.sh"
install playwright 'playwright==1.66.1'
"$environment/bin/python" -B tools/tests/report_page.py "$binary" "${@:2}"
