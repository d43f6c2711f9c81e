#!/usr/bin/env bash
# Tests gRPC with a client in another language, generated from the .proto files: bash tools/tests/grpc_client.sh [BINARY]
# Makes a Python environment in the build directory, starts a cluster beside it, and stops it at the end, even on failure.
set -euo pipefail
name=grpc-client
# shellcheck source=tools/tests/with_python.sh
source "$(dirname "${BASH_SOURCE[0]}")/with_python.sh"
install 'grpc, grpc_tools' 'grpcio>=1.60,<2' 'grpcio-tools>=1.60,<2'
mkdir -p "$environment/generated"
"$environment/bin/python" -m grpc_tools.protoc -I engine/gateway/proto \
    --python_out="$environment/generated" --grpc_python_out="$environment/generated" \
    kv/v1/kv.proto admin/v1/admin.proto

start --groups 2
nodes_http() {
    "$environment/bin/python" -c '
import json, sys
for node in json.load(open(sys.argv[1]))["nodes"]:
    print(node["http"])
' "$cluster/cluster.json"
}
mapfile -t addresses < <(nodes_http)
export PYTHONPATH=$environment/generated
"$environment/bin/python" tools/tests/grpc_client.py "${addresses[@]}"
stop

# Repeat as a user with limited rights, once with a certificate and once with a token.
start --secure
"$binary" tls user --dir "$cluster/tls" shop >/dev/null
"$binary" access user admin --role admin --dir "$cluster" >/dev/null
"$binary" access role shop --read shop/ --write shop/ --dir "$cluster" >/dev/null
"$binary" access user shop --role shop --dir "$cluster" >/dev/null
"$binary" access on --dir "$cluster" >/dev/null
mapfile -t addresses < <(nodes_http)
"$environment/bin/python" tools/tests/grpc_client.py --certificate "$cluster/tls/shop" "${addresses[@]}"
"$binary" access token shop --to "$cluster/shop" --dir "$cluster" >/dev/null
"$environment/bin/python" tools/tests/grpc_client.py --token "$cluster/shop/shop.json" "${addresses[@]}"
