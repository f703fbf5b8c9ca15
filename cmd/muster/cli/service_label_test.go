package cli_test

import (
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
)

// Labels come from flags and files. Only an empty map in a file removes those that the command doesn't name.
func TestServiceLabel_KeepsTheOtherLabels(t *testing.T) {
	t.Parallel()
	m := startMonitor(t)
	m.muster(exit.OK, m.applying("{name: db, address: 127.0.0.2, labels: {team: shop}}")+" --label rack=7")
	m.muster(exit.OK, "service show db", "labels: rack=7, team=shop")

	m.muster(exit.OK, "service update db --label tier=1")
	m.muster(exit.OK, "service label db zone=a rack-", "team=shop, tier=1, zone=a", "not rack")
	m.muster(exit.OK, m.applying("{name: db, address: 127.0.0.2}"), "not changed the")
	m.muster(exit.OK, "service list --label team=shop --label zone=a", "svc-1")
	m.muster(exit.OK, "service list --label team=blog", "not svc-1")

	m.muster(exit.OK, m.applying("{name: db, address: 127.0.0.2, labels: {}}"), "changed the labels of db")
	m.muster(exit.OK, "service show db", "not labels:")
}

// Maintenance and removal take names or labels, and need consent before they empty a name of the feed.
func TestServiceSelector_NeedsConsentToEmptyAName(t *testing.T) {
	t.Parallel()
	m := startMonitor(t)
	m.muster(exit.OK, "service register db --address 127.0.0.2 --port 5432 --label team=shop")
	m.muster(exit.OK, "service register db --address 127.0.0.3 --port 5432 --label team=shop")

	m.muster(exit.OK, "service maintenance --label team=shop --plan", "svc-1", "svc-2", "would have no entry left")
	m.muster(exit.OK, "service remove --label team=shop --plan", "svc-1", "svc-2", "would have no entry left")
	m.muster(exit.Conflict, "service maintenance svc-1 svc-2", "--acknowledge FEED_NAME_EMPTIED:main/tcp/db")
	m.muster(exit.Conflict, "service remove --label team=shop", "--acknowledge FEED_NAME_EMPTIED:main/tcp/db")
	m.muster(exit.OK, "service remove --label team=typo", "no service that this key may change has the labels team=typo")
	m.muster(exit.Usage, "service remove svc-1 --label team=shop", "omit their names")
	m.muster(exit.OK, "service list", "svc-1", "svc-2", "not maintenance")

	m.muster(exit.OK, "service maintenance --label team=shop --acknowledge FEED_NAME_EMPTIED", "in maintenance")
	m.muster(exit.OK, "service remove svc-1 svc-2 --wait", "REMOVED")
	m.muster(exit.OK, "service list", "not svc-")
}

// A pipeline ends its own maintenance while an operator's continues. The commands name the operator's, and end it by id.
func TestMaintenance_IsListedAndEndedByID(t *testing.T) {
	t.Parallel()
	m := startMonitor(t)
	m.muster(exit.OK, "service register db --address 127.0.0.2 --port 5432 --label team=shop --label rack=7")
	m.muster(exit.OK, "service register db --address 127.0.0.3 --port 5432 --label rack=7")
	m.muster(exit.OK, "service register db --address 127.0.0.4 --port 5432")
	m.muster(exit.OK, "service maintenance --label team=shop --for 10m")
	m.muster(exit.OK, "service maintenance --label rack=7 --reason power")
	m.muster(exit.OK, "maintenance list", "mnt-1", "labels team=shop", "mnt-2", "db (svc-1), db (svc-2)", "never", "power")
	m.muster(exit.OK, "maintenance list --service db@127.0.0.3 -o json", `"id": "mnt-2"`, `"rack": "7"`, "not mnt-1")

	m.muster(exit.OK, "service maintenance --label team=shop --end", "the maintenance mnt-2 of labels rack=7 keeps")
	m.muster(exit.Conflict, "service maintenance svc-1 --end", "muster maintenance end mnt-2")
	m.muster(exit.OK, "why svc-1", "muster maintenance end mnt-2 svc-1")

	m.muster(exit.OK, "maintenance end mnt-2 svc-1", "svc-1", "not svc-2", "not in maintenance")
	m.muster(exit.OK, "maintenance end mnt-2", "svc-2", "not svc-1")
	m.muster(exit.NotFound, "maintenance end mnt-2", "there is no maintenance")
	m.muster(exit.OK, "maintenance list", "not mnt-")
}
