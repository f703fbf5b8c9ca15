package e2e_test

import (
	"regexp"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// TestLaptop_Recovers loses the rented machine's cluster with its program, and brings it back from the laptop.
func TestLaptop_Recovers(t *testing.T) {
	tier.Require(t, tier.All, tier.Root, "mmdebstrap", "ssh", "skopeo", "weed")
	l := bootLaptop(t)
	l.asUser(`ssh-keyscan 203.0.113.7 >~/.ssh/known_hosts; muster init root@203.0.113.7
muster deploy notes --image minimal --volume notes:/data --user 0 --stable-for 1s --wait -- sleep 9999
muster exec notes -- sh -c 'echo precious >/data/text'`)
	const setUp = "muster backup setup /mnt/backups/muster"
	l.onMachine(`mkdir -p /var/tmp/backups /mnt/backups; mount --bind /var/tmp/backups /mnt/backups
` + setUp + ` 2>&1 | tail -n +2 | sh -e`)
	said := l.asUser("TZ=Asia/Tokyo "+setUp+" --at 04:30", "daily at 04:30 Asia/Tokyo", "Test restores download")
	t.Log(said)
	l.asUser("echo " + regexp.MustCompile(`key: +(\S+)`).FindStringSubmatch(said)[1] + " >~/key")

	const bringBack = "muster init root@203.0.113.7 --recover /mnt/backups/muster"
	l.asUser("fails muster backup recover /mnt/backups/muster", "muster init USER@HOST --recover")
	l.asUser("fails "+bringBack+" --yes <~/key", "belongs to a cluster")
	l.onMachine(eraseMuster)
	l.asUser("rm -r ~/.config/muster; echo 'a wrong key of some length' | fails "+bringBack, "the key opens no backup")
	t.Log(l.asUser("fails "+bringBack+" <~/key", "notes", "add --yes"))
	l.onMachine("fails systemctl is-active muster-server")
	t.Log(l.asUser(bringBack+" --yes <~/key", "Everything is back", "logged in to", "known_hosts"))
	l.asUser("muster exec notes -- cat /data/text", "precious")
	l.asUser(bringBack+" <~/key", "Continuing the recovery", "logged in to")
}
