#!/bin/sh
printf 'Content-Type: text/plain\r\n\r\n'
echo "$TITLE, visitor $(wget -q -O - http://store:8080/)"
