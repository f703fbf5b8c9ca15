package data_test

import "testing"

// TestServer_ExternalServices finds their addresses and entries, a lease and a maintenance.
func TestServer_ExternalServices(t *testing.T) {
	since(t, withExternal, func(t *testing.T, r release) {
		o := openServer(t, r)
		const fields = "name address removeAfter hasDefaultEntries entries { key } maintenance { reason since until ofNode }"
		// The recorded lists lack an expired lease, which TestServer_ExpiredLease finds.
		const services = "services(first: 100, filter: {status: [PENDING, DEPLOYING, RUNNING, RESTARTING, STOPPING, STOPPED, FAILED, LOST, REMOVING, UNKNOWN]})"
		r.compare(t, o.dir, "external", o.ask([]byte(`{"query": "{ `+services+` { nodes { `+fields+` } } }"}`)))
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

// TestServer_ExternalChecks finds the checks that only external services have, and a job that is not due yet.
func TestServer_ExternalChecks(t *testing.T) {
	since(t, withChecks, func(t *testing.T, r release) {
		o := openServer(t, r)
		const fields = "checks { name kind interval port path query record body statuses json minBytes method requestBody certDays }"
		services := map[string]any{}
		for _, name := range []string{"resolver", "router", "api", "weekly"} {
			services[name] = o.named("services", name, fields)
		}
		r.compare(t, o.dir, "checks", services)
		if health := field(o.named("services", "weekly", "health"), "health"); health != "HEALTHY" {
			t.Errorf("health of weekly = %v, want HEALTHY", health)
		}
	})
}

// TestServer_ExpiredLease finds that the name of an expired lease is still down.
func TestServer_ExpiredLease(t *testing.T) {
	since(t, withChecks, func(t *testing.T, r release) {
		o := openServer(t, r)
		outages := field(o.named("serviceGroups", "consumer", "uptime { outages { beganAt endedAt reason } }"), "uptime", "outages")
		if field(outages, 0, "beganAt") == nil || field(outages, 0, "endedAt") != nil {
			t.Errorf("the outages of consumer are %v, want one that lasts", outages)
		}
		r.compare(t, o.dir, "lease", outages)
	})
}

// TestServer_Labels finds services by their labels, and the maintenance that a selector has set.
func TestServer_Labels(t *testing.T) {
	since(t, withLabels, func(t *testing.T, r release) {
		o := openServer(t, r)
		const fields = "name address labels entries { key } maintenance { reason since until }"
		rack := o.ask([]byte(`{"query": "{ services(filter: {labels: {rack: \"7\"}}) { nodes { ` + fields + ` } } }"}`))
		if reason := field(rack, "services", "nodes", 0, "maintenance", "reason"); reason != "new switch" {
			t.Errorf("reason of the maintenance of the first service = %v, want new switch", reason)
		}
		r.compare(t, o.dir, "labels", rack)
	})
}

// TestServer_Maintenances finds the maintenances as objects, and the service that two of them cover.
func TestServer_Maintenances(t *testing.T) {
	since(t, withEphemeral, func(t *testing.T, r release) {
		o := openServer(t, r)
		const fields = "id reason since until target { serviceId nodeId selector } services { nodes { name address } }"
		all := o.ask([]byte(`{"query": "{ maintenances { nodes { ` + fields + ` } } }"}`))
		for n, want := range []string{"new disk", "new switch", "new certificate"} {
			if reason := field(all, "maintenances", "nodes", n, "reason"); reason != want {
				t.Errorf("reason of maintenance %d = %v, want %s", n, reason, want)
			}
		}
		r.compare(t, o.dir, "maintenances", all)
	})
}
