#!/usr/bin/env bash
# Runs the examples of the manual's pages for users on clusters of six groups: bash tools/tests/manual.sh [BINARY]
set -euo pipefail
name=manual
# shellcheck source=tools/tests/with_python.sh
source "$(dirname "${BASH_SOURCE[0]}")/with_python.sh"
install 'grpc, grpc_tools, hdrh, redis, requests' 'grpcio>=1.60,<2' 'grpcio-tools>=1.60,<2' 'hdrhistogram>=0.10.8,<0.11' 'redis==8.2.1' 'requests>=2.32,<3'
"$environment/bin/python" -B tools/tests/manual.py "$binary" "$cluster"
