package projects_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	. "github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// forgetNode forgets the first node, and returns a function that brings it back with the instances that it ran.
func forgetNode(s *Shop) (bringBack func() *model.Node) {
	n, ran := s.Machines[0], s.Reports[0].Instances
	for k, m := range ran {
		i := s.View().Instance(m.ID)
		ran[k].Name, ran[k].Volumes = i.Name, i.Volumes
	}
	s.Lose(0)
	s.Must(s.ForgetNode(Ctx, "n1"))
	return func() *model.Node {
		in := SameNodeInput(n)
		in.HostPaths = n.HostPaths
		out, err := s.RegisterNode(Ctx, in)
		WantCode(s.T, err, "")
		report := model.ReportInstancesInput{UID: n.UID, Incarnation: out.Node.Incarnation, Sequence: s.Sequence + 1}
		for k, m := range ran {
			m.Addr = fmt.Sprint("10.213.0.", k+100)
			report.Instances = append(report.Instances, m)
		}
		s.Must(s.ReportInstances(Ctx, report))
		return out.Node
	}
}

func TestFoundInstances_KeepTheFilterOfARemovedProject(t *testing.T) {
	t.Parallel()
	InCopiedShop(t, func(t *testing.T, s *Shop) {
		s.Must(s.Projects().Close(Ctx, "shop"))
		s.OrderTry(model.CopyProjectInput{})
		s.AwaitTry("RUNNING")
		bringBack := forgetNode(s)
		for _, name := range []string{"try", "shop"} {
			s.Must(s.Versions().Remove(Ctx, model.RemoveProjectInput{Name: name, Volumes: true}))
			s.Pass(time.Minute)
		}
		s.AwaitTry("gone")
		Same(t, "the isolated instances", []string{"try", "try"}, isolatedOn(s.Farm.World, t, bringBack()))
		Same(t, "whether the original is closed", true, s.Projects().Get(Ctx, "shop").Closed)
	})
}

func TestCopy_EndsWithItsFoundInstances(t *testing.T) {
	t.Parallel()
	InCopiedShop(t, func(t *testing.T, s *Shop) {
		s.OrderTry(model.CopyProjectInput{})
		s.AwaitTry("RUNNING")
		s.Machines[0] = forgetNode(s)()
		clear(s.Silent)
		s.Must(s.Versions().Remove(Ctx, model.RemoveProjectInput{Name: "try", Volumes: true}))
		s.AwaitTry("gone")
	})
}

func TestFoundInstances_OfACopyStayIsolatedWithoutARecordedFilter(t *testing.T) {
	t.Parallel()
	filter := regexp.MustCompile(`,"filter":{[^}]*}`)
	for name, isolated := range map[string]int{"try": 2, "shop-rehearsal7": 2, "blog": 0} {
		t.Run(name, func(t *testing.T) {
			InCopiedShop(t, func(t *testing.T, s *Shop) {
				s.OrderTry(model.CopyProjectInput{})
				s.AwaitTry("RUNNING")
				for _, m := range s.Reports[0].Instances {
					record := filter.ReplaceAllString(m.Services[0].Record, "")
					m.Services[0].Record = strings.Replace(record, `"appPath":"try/`, `"appPath":"`+name+"/", 1)
				}
				bringBack := forgetNode(s)
				s.Must(s.Versions().Remove(Ctx, model.RemoveProjectInput{Name: "try", Volumes: true}))
				s.AwaitTry("gone")
				Same(t, "the isolated instances", isolated, len(isolatedOn(s.Farm.World, t, bringBack())))
			})
		})
	}
}

func TestFoundInstances_OfACopyDoNotJoinAnOrdinaryProject(t *testing.T) {
	t.Parallel()
	InCopiedShop(t, func(t *testing.T, s *Shop) {
		s.OrderTry(model.CopyProjectInput{})
		s.AwaitTry("RUNNING")
		bringBack := forgetNode(s)
		s.Must(s.Versions().Remove(Ctx, model.RemoveProjectInput{Name: "try", Volumes: true}))
		s.AwaitTry("gone")
		s.Must(s.Projects().Close(Ctx, "try"))
		bringBack()
		var found []string
		for i := range s.View().InstancesIn(model.Unknown) {
			found = append(found, i.AppPath)
		}
		Same(t, "the found instances", []string{"shop/db", "shop/web"}, found)
	})
}

func TestFoundReplica_KeepsASuccessorFromItsData(t *testing.T) {
	t.Parallel()
	remounted := ShopFile("db=next @data")
	remounted.Apps[0].App.Volumes[0].Path = "/var/lib/data"
	for name, c := range map[string]struct{ before, after model.ApplyProjectInput }{
		"a renamed service":        {ShopFile("db @data"), ShopFile("next @data")},
		"one with a host path":     {ShopFile("db /srv"), ShopFile("next /srv")},
		"one with a nested path":   {ShopFile("db /srv/db"), ShopFile("next /srv")},
		"a part of the path stays": {ShopFile("db /srv/db"), ShopFile("next /srv/db", "db /srv/db/logs")},
		"a volume at another path": {ShopFile("db @data"), remounted},
	} {
		t.Run(name, func(t *testing.T) {
			InShop(t, nil, func(t *testing.T, s *Shop) {
				node := NodeInput("n1", 64, 4096)
				node.Features, node.HostPaths = model.Features(), []string{"/srv"}
				joined, err := s.RegisterNode(Ctx, node)
				WantCode(t, err, "")
				s.Machines = append(s.Machines, joined.Node)
				s.Up(c.before)
				s.Machines[0] = forgetNode(s)()
				clear(s.Silent)
				s.Pass(time.Minute)
				s.Starts, c.after.Prune = nil, true
				s.Apply(c.after)
				s.Pass(10 * time.Second)
				s.Started("")
				reason := s.View().AppAt("shop/" + c.after.Apps[0].App.Name).Reason()
				Same(t, "the reason", model.BecauseFormerReplica, reason.Code)
				s.Must(s.AdoptInstance(Ctx, model.InstanceID(reason.Subject)))
				s.Pass(15 * time.Second)
				Same(t, "whether next starts beside the adopted instance", false, slices.Contains(s.Starts, "next"))
				s.Must(s.TerminateInstance(Ctx, model.InstanceID(reason.Subject)))
				s.Pass(15 * time.Second)
				Same(t, "whether next has started", true, slices.Contains(s.Starts, "next"))
			})
		})
	}
}
