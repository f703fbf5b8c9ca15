package externaluse_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/platform/health/externaluse"
	"github.com/muster-cloud/muster/server/resources/appclaims"
)

func object(kind model.ChangeKind, key string, body any, sealed string) *model.Object {
	text, _ := json.Marshal(body)
	return &model.Object{ID: state.Kind[any](kind).ID(key), Kind: kind, Body: string(text), Sealed: []byte(sealed)}
}

// shopWith returns a cluster with an external service, in which shop publishes port 8080 of the node at 10.0.0.1.
func shopWith(t *testing.T, service *model.Service) state.View {
	service.ID = model.ServiceIDOf(1)
	release := &model.Release{ID: "app-1/1", AppID: "app-1", Number: 1}
	release.Spec.Port, release.Spec.Publish = 80, &model.Published{Port: 8080}
	stored := &model.State{
		Nodes:    []*model.Node{{UID: "node-1", ID: "n1", Addr: "10.0.0.1", Status: model.Healthy}},
		Services: []*model.Service{service},
		Apps:     []*model.App{{ID: "app-1", Project: "shop", Name: "web", CurrentRelease: 1, LatestRelease: 1}},
		Releases: []*model.Release{release},
		Objects: []*model.Object{
			object(model.KindHost, "shop.example", model.Host{Name: "shop.example"}, ""),
			object(model.KindHost, "api.example/v1", model.Host{Name: "api.example", Path: "/v1"}, ""),
			object(model.KindHost, "*.blogs.example", model.Host{Name: "*.blogs.example"}, ""),
			object(model.KindSecretValue, "name", model.Map{"variable": "shop/DB"}, "ledger.main.feed.internal"),
			object(model.KindSecretValue, "address", model.Map{"variable": "shop/HOST"}, "10.0.0.6"),
			object(model.KindSecretValue, "port", model.Map{"variable": "shop/PORT"}, "6379"),
			object(model.KindSecretValue, "foreign", model.Map{"variable": "blog/HOST"}, "10.0.0.6"),
			object(model.KindSecretValue, "secret", model.Map{"secret": "shop/host"}, "10.0.0.6"),
		},
	}
	commits := state.NewCommitter(state.CommitterOptions{
		Extension: appclaims.Extension(),
	})
	if err := commits.Load(stored, time.Now()); err != nil {
		t.Fatal(err)
	}
	return commits.Snapshot()
}

// An external service that only checks a domain of the cluster, or a port that the project publishes, is no dependency.
func TestOfRelease_LeavesOutTheChecksOfOwnSites(t *testing.T) {
	for name, c := range map[string]struct {
		project, address, hostHeader string
		port                         int
		isUse                        bool
	}{
		"a domain":                       {"shop", "shop.example", "", 443, false},
		"a domain of another project":    {"blog", "shop.example", "", 443, false},
		"a domain with a path":           {"shop", "api.example", "", 80, false},
		"a name below a wildcard":        {"shop", "ann.blogs.example", "", 443, false},
		"a domain in the header Host":    {"shop", "192.0.2.1", "Shop.example:443", 443, false},
		"a published port":               {"shop", "10.0.0.1", "", 8080, false},
		"a published port at a domain":   {"shop", "shop.example", "", 8080, false},
		"the port of another project":    {"blog", "10.0.0.1", "", 8080, true},
		"that port of another machine":   {"shop", "10.0.0.6", "", 8080, true},
		"a database on the node":         {"shop", "10.0.0.1", "", 5432, true},
		"a mail server at the same name": {"shop", "shop.example", "", 25, true},
		"a name that begins the same":    {"shop", "api.exam", "", 443, true},
	} {
		service := external("site", c.address, c.port)
		service.Checks = []model.Check{{Kind: model.HTTPCheck, Host: c.hostHeader}}
		index := externaluse.NewIndex(shopWith(t, service))
		for _, variable := range []string{"URL=https://" + c.address + "/", "URL=site.main.feed.internal"} {
			if got := len(usesOf(index, c.project, variable)) > 0; got != c.isUse {
				t.Errorf("%s: whether %s is a use = %t, want %t", name, variable, got, c.isUse)
			}
		}
	}
}

// A use that is found in a stored value is labelled with only the service's id, and secrets and foreign values aren't
// read.
func TestOfRelease_ConcealsStoredValues(t *testing.T) {
	index := externaluse.NewIndex(shopWith(t, external("ledger", "10.0.0.6", 5432)))
	const concealed = "svc-1, an external service (svc-1)"
	for variables, want := range map[string]string{
		"DB=postgres://{{muster.value:name}}/shop":        concealed,
		"DB={{muster.value:address}}:5432":                concealed,
		"DB=postgres://u:{{muster.value:port}}@10.0.0.6/": "10.0.0.6:5432, the external service at 10.0.0.6:5432",
		"DB_HOST=10.0.0.6\nDB_PORT={{muster.value:port}}": "",
		"DB={{muster.value:foreign}}":                     "",
		"DB={{muster.value:secret}}":                      "",
		"DB={{muster.value:unknown}}":                     "",
	} {
		got := ""
		for _, use := range usesOf(index, "shop", variables) {
			got += use.Target + ", " + use.Label
		}
		if got != want {
			t.Errorf("the use in %q = %q, want %q", variables, got, want)
		}
	}
}
