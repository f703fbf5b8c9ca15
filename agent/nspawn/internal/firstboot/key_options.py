#!/usr/bin/python3
# Written by muster. Gives root's ssh keys back the options that cloud-init has stripped from those of its user data.
import os

import yaml

KEYS = "/root/.ssh/authorized_keys"

with open("/var/lib/cloud/instance/cloud-config.txt", "rb") as merged:
    given = (yaml.safe_load(merged) or {}).get("ssh_authorized_keys") or []
given = [str(key).strip().encode() for key in given]


def with_options(line):
    words = line.split()
    if len(words) < 2 or any(key.split() == words for key in given):
        return line
    for key in given:
        if not key.startswith(b"#") and key.split()[-len(words):] == words:
            return key + b"\n"
    return line


with open(KEYS, "r+b") as authorized:
    lines = [with_options(line) for line in authorized]
    authorized.seek(0)
    authorized.writelines(lines)
    authorized.truncate()
    os.fsync(authorized)
