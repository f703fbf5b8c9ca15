#!/bin/sh
# Requests /PROJECT/$1/NAME from each mock NAME=ADDRESS. The original tries until it gets through.
project=$(sed -n 's/^search \([^.]*\).*/\1/p' /etc/resolv.conf)
gateway=$(ip route | sed -n 's/^default via \([^ ]*\).*/\1/p')
for mock in $MOCKS ${gateway:+bridge=$gateway:8099}; do
	until timeout 5 wget -Y off -q -O /dev/null --header 'Host: shop.internal' "http://${mock#*=}/$project/$1/${mock%=*}" ||
		test "$project" != shop; do
		sleep 1
	done 2>/dev/null &
done
wait
echo "release $RELEASE of $project has tried all mocks"
