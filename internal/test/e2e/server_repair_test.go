package e2e_test

import (
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// TestSystemd_ServerRepair follows the manual after the loss of the ADMIN key, and then of the server with its settings.
func TestSystemd_ServerRepair(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	n := newNode(t)
	run := func(script string) string { return n.Run(t, "sh", "-exc", script) }
	const setUp = "muster backup setup /mnt/backups/muster"
	run(`printf 'MUSTER_LISTEN=0.0.0.0:9000\nMUSTER_ACME_DIRECTORY=none\nMUSTER_BACKUP_KEEP=5\n' >/etc/default/muster-server
systemctl start muster-server
mkdir -p /var/tmp/backups /mnt/backups; mount --bind /var/tmp/backups /mnt/backups
` + setUp + ` 2>&1 | tail -n +2 | sh -e
umask 077; ` + setUp + ` | grep ' key: ' | { read -r _ key _; echo "$key"; } >/var/tmp/backup.key`)

	run(`systemctl stop muster-server; rm /var/lib/muster-server/admin.key
(set -a; . /etc/default/muster-server; exec muster server --new-admin-key 2>/var/tmp/log) &
timeout 60 sh -c 'until grep -q "a backup was written" /var/tmp/log; do sleep 0.2; done'; kill $!; wait
if ls -lRA /var/lib/muster-server/ /mnt/backups/muster | grep -E '^\S+ +[0-9]+ root '; then exit 1; fi
systemctl start muster-server; muster key list`)

	run(`systemctl disable --now muster-server
rm -r /var/lib/muster-server /var/lib/private/muster-server /etc/systemd/system/muster-server.service.d/backups-*
systemctl daemon-reload; echo MUSTER_BACKUP_KEEP=9 >/etc/default/muster-server; chown -R root /mnt/backups/muster
muster backup restore "$(ls /mnt/backups/muster/_server/*.backup | tail -1)" --passphrase-file /var/tmp/backup.key \
  --data-dir /var/lib/muster-server
test "$(systemctl is-active muster-server)" = inactive
systemctl enable --now muster-server
` + setUp)

	// A test host keeps only /var/tmp, so the files that a real disk would keep pass through there.
	run(`systemctl stop muster-server; mkdir /var/tmp/disk; cd /
cp -a --parents /etc/passwd /etc/group /etc/default /etc/systemd/system /var/lib/private /var/lib/muster-server /var/tmp/disk`)
	n.Reboot(t, true)
	n.upgrade(t)
	run(`cp -a /var/tmp/disk/etc /var/tmp/disk/var /; mkdir -p /mnt/backups; mount --bind /var/tmp/backups /mnt/backups
systemctl daemon-reload; systemctl start multi-user.target; systemctl is-active muster-server`)
	until(t, "the server runs after a reboot", func() bool {
		_, err := n.Try(t.Context(), "muster", "key", "list")
		return err == nil
	})
	says(t, run(`cat /proc/$(systemctl show -P MainPID muster-server)/environ`),
		"MUSTER_LISTEN=0.0.0.0:9000", "MUSTER_BACKUP_KEEP=9")
}
