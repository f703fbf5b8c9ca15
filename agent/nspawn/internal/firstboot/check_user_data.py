# Written by muster. Runs once, after cloud-init has read the user data and before sshd starts.
#
# cloud-init skips a configuration that it cannot parse, and only logs a warning. The skipped text may have disabled
# root, so this script then fails, and root's keys stay locked. It uses cloud-init's own parser.
import email
import json
import logging
import os
import re
import subprocess
import sys

from cloudinit import ssh_util, util
from cloudinit.handlers.jinja_template import render_jinja_payload

INSTANCE = "/var/lib/cloud/instance/"
ROOT_KEYS = "/root/.ssh/authorized_keys"
HOSTNAME_CONFIG = "/etc/cloud/cloud.cfg.d/99_muster_hostname.cfg"
UNSPECIFIED = "cloud-init has found nothing that it knows: begin it with #!, or with #cloud-config and a YAML mapping"


class Warnings(logging.Handler):
    """Collects what cloud-init logs in place of raising an error."""

    def __init__(self) -> None:
        super().__init__(logging.WARNING)
        self.messages: "list[str]" = []

    def emit(self, record: logging.LogRecord) -> None:
        self.messages.append(record.getMessage())


def read(path: str) -> bytes:
    with open(path, "rb") as file:
        return file.read()


def write(path: str, content: bytes) -> None:
    with open(path, "wb") as file:
        file.write(content)
        file.flush()
        os.fsync(file)


def find_mistakes() -> "list[str]":
    """Returns why cloud-init has skipped the user data, or a configuration in it."""
    warnings = Warnings()
    logging.getLogger().addHandler(warnings)
    # cloud-init has fetched each #include and unpacked each archive into this file.
    parts = [p for p in email.message_from_bytes(read(INSTANCE + "user-data.txt.i")).walk() if not p.is_multipart()]
    mistakes = []
    for part in parts:
        kind, text = part.get_content_type(), part.get_payload(decode=True).decode(errors="replace")
        if kind == "text/jinja2":
            facts = json.loads(read("/run/cloud-init/instance-data-sensitive.json"))
            text = render_jinja_payload(text, part.get_filename(), facts)
            if text is None:
                return warnings.messages or [UNSPECIFIED]
            if re.match(r"\s*#cloud-config\s", text, re.IGNORECASE):
                kind = "text/cloud-config"
        if kind == "text/cloud-config":
            warnings.messages.clear()
            util.load_yaml(text)
            mistakes += warnings.messages
    if all(part.get_content_maintype() == "multipart" or part.get_content_subtype() == "x-not-multipart" for part in parts):
        mistakes.append(UNSPECIFIED)
    return mistakes


def unlock_root(config: dict) -> None:
    """Gives each key of root its own options, in place of the lock or of none. cloud-init drops those options."""
    if not os.path.exists(ROOT_KEYS) or util.get_cfg_option_bool(config, "disable_root", False):
        return
    launched = json.loads(read("/var/lib/cloud/seed/nocloud/meta-data")).get("public-keys", [])
    parser = ssh_util.AuthKeyLineParser()
    given = {}
    for key in [*(config.get("ssh_authorized_keys") or []), *launched]:
        entry = parser.parse(str(key))
        if entry.base64:
            given[entry.base64] = str(key).strip()
    lock = ssh_util.DISABLE_USER_OPTS.split("$")[0]
    lines = []
    for line in read(ROOT_KEYS).decode().splitlines():
        entry = parser.parse(line)
        is_from_cloud_init = not entry.options or entry.options.startswith(lock)
        lines.append(given.get(entry.base64, line) if is_from_cloud_init else line)
    write(ROOT_KEYS, "".join(line + "\n" for line in lines).encode())


def apply_hostname(config: dict) -> None:
    """Lets cloud-init set a host name that the user data has, and lists it for `hostname -f`."""
    full, short = config.get("fqdn"), config.get("hostname")
    if not (full or short) or os.path.exists(HOSTNAME_CONFIG):
        return
    names = [str(name) for name in (full, short, str(short or full).split(".")[0]) if name]
    names = [name for name in dict.fromkeys(names) if re.fullmatch(r"[A-Za-z0-9.-]+", name)]
    if names and os.path.exists("/etc/hosts"):
        write("/etc/hosts", ("127.0.1.1 %s\n" % " ".join(names)).encode() + read("/etc/hosts"))
    write(HOSTNAME_CONFIG, b"preserve_hostname: false\n")
    subprocess.run(["cloud-init", "single", "--name", "set_hostname", "--frequency", "always"], check=True)


def main() -> None:
    mistakes = find_mistakes()
    if not mistakes:
        config = util.load_yaml(read(INSTANCE + "cloud-config.txt"), default={})
        unlock_root(config)
        apply_hostname(config)
    write(INSTANCE + "sem/muster_check", b"")
    if mistakes:
        sys.exit("cloud-init has not read the user data, so root gets no ssh key: " + "\n".join(mistakes))


main()
