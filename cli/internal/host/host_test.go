package host

import (
	"fmt"
	"testing"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

func TestBypasses(t *testing.T) {
	users := []string{"ann"}
	for name, c := range map[string]struct {
		hosts []model.Host
		ports []model.PortMapping
		want  int
	}{
		"the rest of the name": {hosts: []model.Host{{Name: "a"}, {Name: "a", Path: "/admin/open"}}},
		"another name":         {hosts: []model.Host{{Name: "b"}}, want: 1},
		"restricted alike":     {hosts: []model.Host{{Name: "b"}, {Name: "b", Path: "/admin", Users: users}}},
		"other pages":          {hosts: []model.Host{{Name: "b", Port: 81}, {Name: "c", Path: "/adm"}}},
		"a redirect":           {hosts: []model.Host{{Name: "b", RedirectTo: "a"}}},
		"a stripped path":      {hosts: []model.Host{{Name: "a", Path: "/v1", StripPath: true}}, want: 1},
		"a published range":    {ports: []model.PortMapping{{Target: 79, Count: 2}}, want: 1},
		"harmless ports":       {ports: []model.PortMapping{{Target: 22}, {Target: 80, Address: "127.0.0.1"}}},
	} {
		var release client.Release
		release.Spec.Port = 80
		release.Spec.Runtime.Ports = c.ports
		got := Bypasses(append(c.hosts, model.Host{Name: "a", Path: "/admin", Users: users}), &release)
		if len(got) != c.want {
			t.Errorf("%s: got %q, want %d", name, got, c.want)
		}
	}
}

func TestFindUses_TellsOwnFromOrdered(t *testing.T) {
	own := &model.HostCertificate{Name: "a", Source: model.CertificateOwn}
	hosts := []model.Host{{Name: "a", Certificate: own}, {Name: "a", Path: "/x", Certificate: own}, {Name: "b"}}
	uses := findUses(hosts, own, &model.HostCertificate{Name: "a", Source: model.CertificateACME})
	if got := fmt.Sprint(uses[0].UsedBy, uses[1].UsedBy); got != "[a] []" {
		t.Errorf("they are used by %s", got)
	}
}
