#!/bin/sh
touch /data/customers
