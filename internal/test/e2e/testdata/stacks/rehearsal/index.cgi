#!/bin/sh
items=$(psql -Atc "SELECT item FROM orders") || printf 'Status: 500 Error\r\n'
printf 'Content-Type: text/plain\r\n\r\n%s\n' "$items"
