package e2e_test

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// kept is a service that runs on a node before the upgrade, and has to run on.
type kept struct {
	node            *lightNode
	service         *client.Service
	port            int // of the node
	instance        *client.Instance
	payload, worker string // the processes of the instance and of the service
}

// keep deploys a service to each node.
func (u *upgrade) keep() {
	u.t.Helper()
	for _, l := range u.light {
		u.kept = append(u.kept, &kept{node: l})
		u.request(l)
	}
	for _, k := range u.kept {
		var s *client.Service
		until(u.t, "the service on "+k.node.id()+" is HEALTHY", func() bool {
			var err error
			s, err = u.api.Service(u.t.Context(), model.ServiceID(u.made["deploy-"+k.node.id()]))
			return err == nil && s.Status == model.ServiceRunning && s.Health == model.HealthOK
		})
		// Releases before 0.12.0 print publish, and the later ones ports.
		var shown struct {
			Publish struct{ Port int }
			Ports   []struct{ Port int }
		}
		check(u.t, json.Unmarshal(u.runReleased("service", "show", string(s.ID), "-o", "json"), &shown))
		k.service, k.port = s, shown.Publish.Port
		if len(shown.Ports) > 0 {
			k.port = shown.Ports[0].Port
		}
		k.instance = u.instanceOf(s)
		u.names = append(u.names, k.instance.Machine)
		k.payload, k.worker = processOf(u.t, k.instance.PID), processOf(u.t, s.PID)
	}
}

func (u *upgrade) instanceOf(s *client.Service) *client.Instance {
	u.t.Helper()
	i, err := u.api.Instance(u.t.Context(), model.InstanceID(s.InstanceID))
	if err != nil {
		u.t.Fatal(err)
	}
	return i
}

// request sends a request of each kind that has a requestId. Each made something the first
// time, and has to answer with that ever after.
func (u *upgrade) request(l *lightNode) {
	u.t.Helper()
	id, size := l.id(), model.Nano
	s, err := u.api.DeployService(u.t.Context(), model.DeployServiceInput{
		Type: &size, NodeID: &id, Name: "web", Port: 80, Publish: &model.Published{Protocol: model.TCP},
		Command:   []string{"/bin/sh", "-c", "mkdir -p /tmp/www && echo here >/tmp/www/index.html && exec httpd -f -p 80 -h /tmp/www"},
		Env:       model.Map{"MODE": "kept"},
		Checks:    []model.Check{{Name: "page", Kind: model.HTTPCheck, Interval: model.MinCheckInterval}},
		RequestID: "deploy-" + id,
	})
	if err != nil {
		u.t.Fatalf("%v: deploy to %s: %v", u.phase.Load(), id, err)
	}
	u.same("deploy-"+id, string(s.ID))
	announced, err := u.api.RegisterService(u.t.Context(), model.RegisterServiceInput{
		InstanceID: model.InstanceID(s.InstanceID), Name: "announced", RequestID: "register-" + id,
	})
	if err != nil {
		u.t.Fatalf("%v: register a service on %s: %v", u.phase.Load(), id, err)
	}
	u.same("register-"+id, string(announced.ID))
	i, err := u.api.LaunchInstance(u.t.Context(), model.LaunchInstanceInput{
		Type: model.Nano, Name: "first", Image: "minimal", NodeID: &id, Command: []string{"true"}, RequestID: "launch-" + id,
	})
	if err != nil {
		u.t.Fatalf("%v: launch on %s: %v", u.phase.Load(), id, err)
	}
	u.same("launch-"+id, string(i.ID))
	made, err := u.api.CreateAccessKey(u.t.Context(), model.CreateAccessKeyInput{Name: "for-" + id, Role: model.Viewer, RequestID: "key-" + id})
	if err != nil {
		u.t.Fatalf("%v: make a key: %v", u.phase.Load(), err)
	}
	u.same("key-"+id, string(made.AccessKey.ID))
}

func (u *upgrade) same(request, made string) {
	u.t.Helper()
	if before, again := u.made[request]; again && before != made {
		u.t.Errorf("%v the request %s made %s; before it had made %s", u.phase.Load(), request, made, before)
	}
	u.made[request] = made
}

// judge looks at what ran before the upgrade.
func (u *upgrade) judge() {
	for _, k := range u.kept {
		u.request(k.node)
		s, err := u.api.Service(u.t.Context(), k.service.ID)
		if err != nil {
			u.t.Error(err)
			continue
		}
		i := u.instanceOf(s)
		if i.Status != model.Running || i.Generation != k.instance.Generation {
			u.t.Errorf("the instance %s on %s is %s in its generation %d, %s; before it was RUNNING in %d",
				i.ID, k.node.id(), i.Status, i.Generation, i.StatusReason, k.instance.Generation)
			continue
		}
		if s.Status != model.ServiceRunning || s.Health != model.HealthOK || s.Restarts != 0 {
			u.t.Errorf("the service %s on %s is %s and %s, %s, after %d restarts", s.ID, k.node.id(), s.Status, s.Health, s.StatusReason, s.Restarts)
			continue
		}
		if payload, worker := processOf(u.t, i.PID), processOf(u.t, s.PID); payload != k.payload || worker != k.worker {
			u.t.Errorf("on %s the instance was restarted: its process is %s, before %s; that of its service %s, before %s",
				k.node.id(), payload, k.payload, worker, k.worker)
		}
	}
}

// processOf names a process by its id and its start: an id alone can be another's later.
func processOf(t *testing.T, pid *int) string {
	t.Helper()
	if pid == nil {
		return "none"
	}
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", *pid))
	if err != nil {
		return err.Error()
	}
	fields := strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))
	return fmt.Sprintf("%d, started at %s", *pid, fields[19])
}
