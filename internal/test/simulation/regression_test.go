package simulation_test

import (
	"testing"

	"github.com/muster-cloud/muster/internal/test/script"
)

// TestScripts plays overlaps that seeds seldom draw. Each has once broken an invariant.
func TestScripts(t *testing.T) {
	for name, c := range map[string]struct {
		seed  uint64 // decides the size of the cluster
		steps string
	}{
		"a disk brings back the namesake of a volume": {
			5666, "+0s up shop good; +20s unmount shop home; +20s cordon shop home; +0s down shop volumes; " +
				"+30s up shop good; +30s unmount shop next; +0s uncordon shop next; +20s down shop keep; +30s up shop good",
		},
		"a job has failed, and its next run waits": {
			5666, "+0s up shop good; +20s job shop run; @run:RUNNING wait shop; +5s reboot shop home; +0s check shop; " +
				"+0s cordon shop home; +0s job shop run",
		},
		"a run waits for a restored volume that its former disk hides": {
			7703, "+0s up shop good; +20s up shop good; +0s check shop; +0s unmount shop home; +30s restore shop newest; " +
				"+0s check shop; +0s unmount shop home; +20s job shop run",
		},
		"an undo of apps that have never served loses its node": {
			5666, "+0s up shop bad-db; +0s check shop; +0s up shop bad-db; +0s check shop; +3s undo shop default; " +
				"@undo:SWITCHING lose shop home",
		},
		"an undo of two volumes loses its node, and one app is recovered": {
			5666, "+0s up blog good; @project:REST up blog good; @project:REST undo blog default; " +
				"@undo:SWITCHING lose blog home; +1m0s recover blog app; @restore:RENAME return blog during-download; " +
				"+20s start blog",
		},
		"an agent registers again instead of reporting a backup": {
			5666, "+0s up shop good; +30s stop shop; +30s backup shop project; +1s register-later shop home",
		},
		"a volume is renewed during a migration": {
			5666, "+0s up blog good; @project:REST up blog slow-migration; @update:MIGRATING wait blog; +2s renew blog; " +
				"+0s end blog",
		},
		"a rollback returns to a version during whose update an app was restarted and a secret set": {
			5666, "+0s up shop good; @project:REST up shop good; @update:MIGRATING app shop restart; +0s secret shop; " +
				"+0s check shop; +0s up shop good; @project:REST rollback shop; +0s end shop",
		},
		"a copy is moved before it ends": {
			5666, "+0s up shop good; +40s up shop good; +40s copy shop create; +30s drain-data shop next",
		},
		"a rollback returns to the version of an undo": {
			5666, "+0s up shop good; @project:REST up shop good; @project:REST undo shop default; " +
				"@project:REST up shop good; @project:REST rollback shop; +0s end shop",
		},
		"a rehearsal follows the undo of a secret": {
			20270172, "@project:REST up blog good; @project:REST up blog new-db; @project:REST undo blog default; " +
				"@project:REST rehearse blog only",
		},
		"a test restore loses its room": {
			5666, "+0s up shop good; +30s backup shop project; +30s cordon shop next; +0s verify shop; " +
				"@verify:WAITING wait shop; +1s cordon shop home",
		},
		"the app changes together with the proxy that takes its domain, and that proxy fails": {
			5666, "+0s portal shop private; +30s portal shop bad-both-public-proxy; +3s portal shop only-app",
		},
		"a rollback takes the domain from a proxy, and the app has been deployed behind it": {
			5666, "+0s portal shop private; +30s portal shop bad-both-public-proxy; +60s portal shop rollback",
		},
		"an update that takes the domain from a proxy fails": {
			5666, "+0s portal shop private; +30s portal shop bad-both-public-proxy; +60s portal shop bad-public",
		},
		"the old app is restarted and deployed alone while its domain waits to move": {
			5666, "+0s portal shop private; +30s portal shop bad-public-proxy; +10s portal shop restart; " +
				"+10s portal shop only-app",
		},
		"the app is deployed alone while the file puts a login proxy before it": {
			5666, "+0s portal shop private; +30s portal shop public; +30s portal shop only-both-proxy; +0s reboot shop any",
		},
		"the app is deployed alone while the file gives its proxy a login": {
			5666, "+0s portal shop private; +30s portal shop public-proxy; +30s portal shop only-both-proxy; " +
				"+0s reboot shop any",
		},
		"flags give the domain to a proxy that fails, and the repair lacks those flags": {
			5666, "+0s portal shop private; +30s portal shop pinned-public; " +
				"+30s portal shop pinned-bad-both-public-proxy; +60s kill-server shop 5s; " +
				"+30s portal shop flagless-public-proxy; +30s reboot shop any",
		},
		"a project begins during a restore that fails": {
			5666, "+0s up shop good; +20s down shop volumes; +30s restore shop idle; +0s up shop good",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			steps, err := script.Parse(c.steps)
			must(err)
			simulate(t, c.seed, steps)
		})
	}
}
