#!/bin/sh
set -eu
echo "the entrypoint runs"
echo "it opens its output by name" >/dev/stdout
exec "$@"
