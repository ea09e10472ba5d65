#!/usr/bin/env bash
# Installs Confluent's serializers for Python, and writes recorded.jsonl with them.
# VENV may name a virtual environment to keep.
set -euo pipefail
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
venv=${VENV:-$work/venv}
[[ -d $venv ]] || python3 -m venv --without-pip "$venv"
python=$venv/bin/python
python3 -m pip --python "$python" install -q 'confluent-kafka[avro,json,protobuf]==2.16.2' grpcio-tools==1.86.1
site=$("$python" -c 'import sysconfig; print(sysconfig.get_path("purelib"))')
"$python" -m grpc_tools.protoc -I. -I../../../registry -I"$site" --python_out="$work" till.proto place.proto
# The generated code gets Confluent's types from the package, not from Forebay's files.
sed -i.orig 's/^from confluent/from confluent_kafka.schema_registry.confluent/' "$work/till_pb2.py"
PYTHONPATH=$work "$python" record.py >"$work/recorded.jsonl"
mv "$work/recorded.jsonl" .
