//go:build linux && !client

package cli_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/protocol/apischema"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

// situation is an everyday state of a cluster, and what muster must then say about one object.
type situation struct {
	name    string
	options server.Options
	stage   func(c *scriptedCluster)

	subject      string // the id of the object
	wantSeverity model.Severity
	wantReason   string // a part of the reason
}

// To learn whether something is well, a user reads severity and reason. In each situation, queries, why, the console's
// rows, subscriptions, lists, metrics and the exit code of cluster health must tell the same about every object. See
// scriptedCluster.disagreements for the rules.
func TestHealthViews_AgreeInEachSituation(t *testing.T) {
	tier.Require(t, tier.Full)
	for _, situations := range [][]situation{serviceSituations(), instanceSituations(), nodeSituations(), appSituations()} {
		for _, situation := range situations {
			t.Run(situation.name, func(t *testing.T) {
				t.Parallel()
				cluster := startScriptedCluster(t, situation.options)

				situation.stage(cluster)

				cluster.eventually(func() (faults []string) {
					views := cluster.readViews()
					got := views[situation.subject][viewWhy].severity
					reason := views[situation.subject][viewConsole].reason
					if got != situation.wantSeverity || !strings.Contains(reason, situation.wantReason) {
						return []string{situation.subject + " is " + string(got) + ": " + reason +
							"; want " + string(situation.wantSeverity) + ": " + situation.wantReason}
					}
					return cluster.disagreements(views)
				})
			})
		}
	}
}

// A new type with a severity is a new view. Add it to scriptedCluster.readViews, or say here why it needs no comparison.
func TestHealthViews_KnowEachTypeWithASeverity(t *testing.T) {
	const compared = "compared"
	known := map[string]string{
		"Node": compared, "Instance": compared, "Service": compared, "App": compared, "HealthChange": compared,
		"Why": compared, "Summary": compared, "ClusterHealth": compared, "Problem": compared,
		"Project":         "compared by the tests of package problems",
		"Host":            "compared by the tests of package problems",
		"Alert":           "has the severity of its problem; compared by the tests of package problems",
		"ProjectCopy":     "has the severity of its project",
		"ServiceGroup":    "judges a name with all of its services, not one object",
		"HostCertificate": "judges a certificate, which no other view shows",
		"UptimeDay":       "judges a past day",
	}
	for name, definition := range apischema.Load().Types {
		hasSeverity := definition.IsCompositeType() && definition.Fields.ForName("severity") != nil
		if hasSeverity != (known[name] != "") {
			t.Errorf("the type %s has a severity: %t; the test lists it: %t", name, hasSeverity, known[name] != "")
		}
	}
}

func serviceSituations() []situation {
	return []situation{
		{
			name:    "a service without checks",
			stage:   func(c *scriptedCluster) { c.addNodeWithService("a") },
			subject: "svc-1", wantSeverity: model.SeverityOK,
		},
		{
			name: "a check fails",
			stage: func(c *scriptedCluster) {
				c.addNodeWithService("a", tcpCheck()).reportCheck("svc-1", model.CheckCritical)
			},
			subject: "svc-1", wantSeverity: model.SeverityCritical, wantReason: "its check alive is CRITICAL",
		},
		{
			name: "a check fails, and passes again",
			stage: func(c *scriptedCluster) {
				agent := c.addNodeWithService("a", tcpCheck())
				agent.reportCheck("svc-1", model.CheckCritical)
				c.awaitStoredProblem()
				agent.reportCheck("svc-1", model.CheckOK)
			},
			subject: "svc-1", wantSeverity: model.SeverityOK,
		},
		{
			name: "the check of the only service warns",
			stage: func(c *scriptedCluster) {
				c.addNodeWithService("a", tcpCheck()).reportCheck("svc-1", model.CheckWarning)
			},
			subject: "svc-1", wantSeverity: model.SeverityCritical, wantReason: "its check alive is WARNING",
		},
		{
			name: "the check of an external service fails",
			stage: func(c *scriptedCluster) {
				c.registerExternal(8080, object{"name": "alive", "kind": "TTL", "interval": "1h"})
				c.mutate("reportCheck", object{"serviceId": "web", "check": "alive", "status": "OK"})
				c.awaitEntries(1)
				c.mutate("reportCheck", object{"serviceId": "web", "check": "alive", "status": "CRITICAL"})
			},
			subject: "svc-1", wantSeverity: model.SeverityCritical, wantReason: "its check alive is CRITICAL",
		},
		{
			name: "a service flaps, and is kept out of the feed",
			stage: func(c *scriptedCluster) {
				agent := c.addNodeWithService("a", tcpCheck())
				c.addNodeWithService("b", tcpCheck())
				for range 6 {
					agent.reportCheck("svc-1", model.CheckCritical)
					c.awaitSeverity("svc-1", model.SeverityCritical)
					c.awaitEntries(1)
					agent.reportCheck("svc-1", model.CheckOK)
					c.awaitPublishedOrWithheld("svc-1")
				}
			},
			subject: "svc-1", wantSeverity: model.SeverityWarning, wantReason: "flap",
		},
		{
			name: "a certificate expires in three days",
			stage: func(c *scriptedCluster) {
				port := serveSiteWithCertificateFor(c.t, 3*24*time.Hour)
				c.registerExternal(port, object{"name": "site", "kind": "HTTP", "tls": true, "skipVerify": true, "certDays": 14})
			},
			subject: "svc-1", wantSeverity: model.SeverityWarning, wantReason: "certificate",
		},
		{
			name: "a check fails during maintenance",
			stage: func(c *scriptedCluster) {
				agent := c.addNodeWithService("a", tcpCheck())
				c.mutate("setMaintenance", object{"serviceId": "svc-1", "reason": "new disk"})
				agent.reportCheck("svc-1", model.CheckCritical)
			},
			subject: "svc-1", wantSeverity: model.SeverityIdle, wantReason: "new disk",
		},
		{
			name: "a service is being deployed",
			stage: func(c *scriptedCluster) {
				c.addNode("a").report("svc-1", object{"status": "DEPLOYING", "health": "UNKNOWN", "reason": "downloading"})
				c.mutate("launchInstance", object{"type": "NANO"})
				c.awaitSeverity("i-1", model.SeverityOK)
				c.mutate("deployService", object{"instanceId": "i-1", "name": "web", "command": []string{"/bin/web"}})
			},
			subject: "svc-1", wantSeverity: model.SeverityBusy, wantReason: "downloading",
		},
	}
}

func instanceSituations() []situation {
	return []situation{
		{
			name: "an instance is stopped on purpose",
			stage: func(c *scriptedCluster) {
				c.addNodeWithService("a", tcpCheck())
				c.mutate("stopInstance", object{"id": "i-1"})
			},
			subject: "svc-1", wantSeverity: model.SeverityIdle,
		},
		{
			name: "an instance crashes",
			stage: func(c *scriptedCluster) {
				crash := object{"status": "FAILED", "exitCode": 1, "reason": "exited with status 1", "reasonCode": "EXITED"}
				c.addNodeWithService("a", tcpCheck()).report("i-1", crash)
			},
			subject: "i-1", wantSeverity: model.SeverityCritical, wantReason: "exited with status 1",
		},
		{
			name: "an instance is out of processes",
			stage: func(c *scriptedCluster) {
				condition := object{"code": "OUT_OF_PROCESSES", "object": "i-1", "message": "it has reached its limit"}
				c.addNodeWithService("a", tcpCheck()).reportCondition(condition)
			},
			subject: "i-1", wantSeverity: model.SeverityWarning, wantReason: "it has reached its limit",
		},
		{
			name: "an instance finds no room",
			stage: func(c *scriptedCluster) {
				c.addNode("a")
				c.mutate("cordonNode", object{"id": "a"})
				c.mutate("launchInstance", object{"type": "NANO", "queue": true})
			},
			subject: "i-1", wantSeverity: model.SeverityWarning,
		},
		{
			name:    "an instance is STUCK, because its silent node cannot stop it",
			options: quickLiveness(),
			stage: func(c *scriptedCluster) {
				c.addNodeWithService("a", tcpCheck()).fallSilent()
				c.awaitSeverity("a", model.SeverityCritical)
				c.mutate("stopInstance", object{"id": "i-1"})
			},
			subject: "i-1", wantSeverity: model.SeverityWarning, wantReason: "its node a is UNHEALTHY",
		},
		{
			name: "the domain of an instance fails",
			stage: func(c *scriptedCluster) {
				agent := c.addNode("a")
				domain := object{"host": "dev.localhost", "port": 80, "logins": []string{}}
				c.mutate("launchInstance", object{"type": "NANO", "name": "dev", "hosts": []object{domain}})
				c.awaitSeverity("i-1", model.SeverityOK)
				agent.reportOutage(object{
					"host": "dev.localhost", "app": "i-1", "cause": "no-connection", "replica": "", "partial": false,
				})
			},
			subject: "i-1", wantSeverity: model.SeverityCritical, wantReason: "requests to dev.localhost fail",
		},
	}
}

func nodeSituations() []situation {
	quickPruning := quickLiveness()
	quickPruning.PruneAfter = 12 * time.Second
	return []situation{
		{
			name: "the disk of a node is full",
			stage: func(c *scriptedCluster) {
				condition := object{"code": "DISK_FULL", "message": "its disk is 97 % full"}
				c.addNodeWithService("a", tcpCheck()).reportCondition(condition)
			},
			subject: "a", wantSeverity: model.SeverityWarning, wantReason: "its disk is 97 % full",
		},
		{
			name:    "a node is silent",
			options: quickLiveness(),
			stage:   func(c *scriptedCluster) { c.addNodeWithService("a", tcpCheck()).fallSilent() },
			subject: "svc-1", wantSeverity: model.SeverityCritical, wantReason: "its node a is UNHEALTHY",
		},
		{
			name:    "a node is pruned",
			options: quickPruning,
			stage: func(c *scriptedCluster) {
				c.addNodeWithService("a", tcpCheck()).fallSilent()
				c.awaitState("a", "PRUNED")
			},
			subject: "a", wantSeverity: model.SeverityCritical,
		},
		{
			name:    "two of three nodes are silent",
			options: quickLiveness(),
			stage: func(c *scriptedCluster) {
				first, second := c.addNodeWithService("a", tcpCheck()), c.addNodeWithService("b", tcpCheck())
				c.addNodeWithService("c", tcpCheck())
				first.fallSilent()
				second.fallSilent()
				c.awaitSeverity("b", model.SeverityCritical)
			},
			subject: "svc-1", wantSeverity: model.SeverityCritical, wantReason: "its node a is UNHEALTHY",
		},
	}
}

func appSituations() []situation {
	crashThreeTimes := func(c *scriptedCluster) {
		agent := c.addNodeWithTwoReplicas()
		for restarts := range 3 {
			agent.report("svc-1", object{
				"status": "RESTARTING", "health": "UNHEALTHY", "restarts": restarts,
				"exitCode": 1, "reason": "exited with status 1",
			})
			c.awaitStatus("svc-1", "RESTARTING")
			agent.report("svc-1", object{"restarts": restarts + 1})
			c.awaitStatus("svc-1", "RUNNING")
		}
	}
	return []situation{
		{
			name:    "one of two replicas fails",
			stage:   func(c *scriptedCluster) { c.addNodeWithTwoReplicas().reportCheck("svc-1", model.CheckCritical) },
			subject: "app-1", wantSeverity: model.SeverityWarning, wantReason: "its check alive is CRITICAL",
		},
		{
			name: "all replicas fail",
			stage: func(c *scriptedCluster) {
				agent := c.addNodeWithTwoReplicas()
				agent.reportCheck("svc-1", model.CheckCritical)
				agent.reportCheck("svc-2", model.CheckCritical)
			},
			subject: "app-1", wantSeverity: model.SeverityCritical, wantReason: "its check alive is CRITICAL",
		},
		{
			name:    "a replica between two crashes",
			stage:   crashThreeTimes,
			subject: "svc-1", wantSeverity: model.SeverityCritical, wantReason: "it has been restarted 3 times",
		},
		{
			name:    "the app of a replica between two crashes",
			stage:   crashThreeTimes,
			subject: "app-1", wantSeverity: model.SeverityWarning, wantReason: "it has been restarted 3 times",
		},
	}
}

func tcpCheck() object { return object{"name": "alive", "kind": "TCP"} }

// quickLiveness makes a node UNHEALTHY after seconds, but not so soon that a busy test machine would cause that.
func quickLiveness() server.Options {
	return server.Options{HeartbeatInterval: time.Second, UnhealthyAfter: 8 * time.Second}
}

// serveSiteWithCertificateFor starts an HTTPS server whose certificate is valid for some time, and returns its port.
func serveSiteWithCertificateFor(t *testing.T, validity time.Duration) int {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1),
		NotBefore:    time.Now().Add(-90 * 24 * time.Hour),
		NotAfter:     time.Now().Add(validity),
	}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	site := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	site.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}}}
	site.StartTLS()
	t.Cleanup(site.Close)
	return site.Listener.Addr().(*net.TCPAddr).Port
}
