package registry_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

func TestHosts_WhyProbesThePort(t *testing.T) {
	t.Parallel()
	withIngress(t, func(t *testing.T, f *ingressFarm) {
		const url = "https://shop.localhost"
		in := webApp(2)
		in.Hosts = []model.HostInput{{Host: "shop.localhost", Port: new(8080)}}
		f.deployApp(in)
		f.runReplicas()
		f.wait(2 * time.Second)
		wantSummary := func(want string) {
			t.Helper()
			reach, err := f.Hosts().Reach(ctx, url)
			same(t, "the error", nil, err)
			same(t, "the summary", url+want, reach.Summary)
		}
		wantSummary(" is served, if a replica accepts connections")
		results := map[model.LinkKind]string{model.LinkRoute: model.ProbeRefused, model.LinkListener: "0.0.0.0:80"}
		f.answerProbes(t, results)
		f.wantWhy(url, "REPLICA BROKEN web-1 accepts no connection on port 8080, and listens on 0.0.0.0:80; web-2")
		f.wantWhy(url, "muster deploy web --host shop.localhost,port=PORT")
		results[model.LinkRoute] = model.ProbeConnected
		wantSummary(" is served")
	})
}

func TestHostCertificates_RemovalNamesTheOneInUse(t *testing.T) {
	t.Parallel()
	withIngress(t, func(t *testing.T, f *ingressFarm) {
		f.giveHost("web", "www.bolt.example")
		ordered := f.table.Site("www.bolt.example").Chain
		for _, covering := range []string{"www.bolt.example", "*.bolt.example"} {
			own, _ := f.root.Issue(f.now(), "own.example", covering)
			_, _, err := f.Hosts().AddCertificate(ctx, own.Chain, own.Key)
			same(t, "the error", nil, err)
			_, _, err = f.Hosts().RemoveCertificate(ctx, "www.bolt.example")
			if !strings.Contains(fmt.Sprint(err), "muster cert remove own.example") {
				t.Errorf("with %s, the error is %v", covering, err)
			}
			_, _, err = f.Hosts().RemoveCertificate(ctx, "own.example")
			same(t, "the error", nil, err)
			f.wait(time.Second)
			same(t, "the chain", ordered, f.table.Site("www.bolt.example").Chain)
		}
	})
}

func TestHosts_StatusNamesTheWaitForRequests(t *testing.T) {
	t.Parallel()
	withIngress(t, func(t *testing.T, f *ingressFarm) {
		f.giveHost("web", "shop.localhost")
		f.deployApp(webApp(2))
		f.runReplicas()
		f.deployApp(webApp(1))
		f.wait(time.Second)
		if got := f.View().AppAt("web").StatusReason; !strings.Contains(got, "waits for its open requests") {
			t.Errorf("the reason is %q", got)
		}
	})
}

func TestHosts_PagesContinueAfterPathsAndWildcards(t *testing.T) {
	t.Parallel()
	withIngress(t, func(t *testing.T, f *ingressFarm) {
		for _, host := range []string{"*.a.internal", "a.internal/api", "b.internal"} {
			f.giveHost("web", host)
		}
		page := model.PageInput{First: new(1)}
		for k := range 3 {
			got, err := f.Hosts().List(ctx, page)
			if err != nil || len(got.Edges) != 1 || got.PageInfo.HasNextPage != (k < 2) {
				t.Fatalf("page %d: %+v, %v", k, got, err)
			}
			page.After = &got.Edges[0].Cursor
		}
	})
}
