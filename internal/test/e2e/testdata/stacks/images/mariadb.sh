#!/bin/sh
set -eu
chown mysql: /var/lib/mysql
[ -d /var/lib/mysql/mysql ] || mariadb-install-db --skip-test-db --force
cat >/tmp/init.sql <<END
CREATE DATABASE IF NOT EXISTS $MARIADB_DATABASE;
GRANT ALL ON $MARIADB_DATABASE.* TO $MARIADB_USER IDENTIFIED BY '${MARIADB_PASSWORD:-$(cat "$MARIADB_PASSWORD_FILE")}';
END
exec "$@" --init-file=/tmp/init.sql
