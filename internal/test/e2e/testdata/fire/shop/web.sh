#!/bin/sh
psql -c 'select 1' || echo 'started before the database' >>/uploads/photo
httpd -p 8080 -h /uploads
while sleep 1; do
	timeout 2 wget -q -O /dev/null "$PAYMENTS"
	touch /tmp/tried
done
