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
