#!/bin/sh
set -eu
chown -R www-data: /usr/share/wordpress/wp-content
rm -f /tmp/apache.pid
exec "$@"
