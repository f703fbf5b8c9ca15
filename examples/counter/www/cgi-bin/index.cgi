#!/bin/sh
printf 'Content-Type: text/plain\r\n\r\n'
# muster checks the front page after each deployment. That is no visit.
[ "$HTTP_USER_AGENT" != muster-check ] || exec echo "$TITLE"
echo "$TITLE, visitor $(wget -q -O - http://store:8080/)"
