package data_test

import "testing"

// TestServer_ExternalServices finds their addresses and entries, a lease and a maintenance.
func TestServer_ExternalServices(t *testing.T) {
	since(t, withExternal, func(t *testing.T, r release) {
		o := openServer(t, r)
		const fields = "name address removeAfter hasDefaultEntries entries { key } maintenance { reason since until ofNode }"
		r.compare(t, o.dir, "external", o.ask([]byte(`{"query": "{ services(first: 100) { nodes { `+fields+` } } }"}`)))
	})
}

// TestServer_Outages finds an outage that has ended, and one that lasts through the upgrade.
func TestServer_Outages(t *testing.T) {
	since(t, withExternal, func(t *testing.T, r release) {
		o := openServer(t, r)
		outages := map[string]any{}
		for name, wantEnded := range map[string]bool{"recovered": true, "refusing": false} {
			group := o.named("serviceGroups", name, "uptime { outages { beganAt endedAt reason } }")
			outages[name] = field(group, "uptime", "outages")
			if hasEnded := field(outages[name], 0, "endedAt") != nil; hasEnded != wantEnded {
				t.Errorf("the outages of %s are %v, want ended: %t", name, outages[name], wantEnded)
			}
		}
		r.compare(t, o.dir, "outages", outages)
	})
}
