package registry_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

func (s *shop) setVariables(variables model.Map, remove ...string) error {
	_, err := s.SetProjectVariables(ctx,
		model.SetProjectVariablesInput{Project: "Shop", Variables: variables, Remove: remove})
	return err
}

// assignedURLs returns $URL of all services as their node gets it.
func (s *shop) assignedURLs() (all []string) {
	s.pass(time.Minute)
	wanted, err := s.Assignments(ctx, s.nodes[0].UID, s.nodes[0].Incarnation)
	wantCode(s.t, err, "")
	for _, i := range wanted.Instances {
		for _, service := range i.Services {
			all = append(all, service.Env["URL"]+strings.Join(service.MissingEnv, " "))
		}
	}
	slices.Sort(all)
	return all
}

func (s *shop) storedValues() (all []string) {
	s.pass(2 * time.Minute)
	for o := range s.View().Objects() {
		if o.Kind == model.KindSecretValue {
			all = append(all, string(o.Sealed))
		}
	}
	slices.Sort(all)
	return all
}

func shopWithURL(url string) model.ApplyProjectInput {
	in := shopFile("web")
	in.Apps[0].App.Env = model.Map{"URL": url}
	return in
}

func TestProjectVariables_StayWithTheirVersions(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096}, func(t *testing.T, s *shop) {
		in := shopWithURL("u:{{muster.env:PW}}@db")
		in.Apps[0].App.Runtime.Secrets = []model.SecretMount{{Path: "/pw", Value: []byte("pw={{muster.env:PW}}")}}
		in.Jobs = []model.JobInput{{
			JobSettings: model.JobSettings{Name: "report", App: "web", Command: []string{"report"}},
			Env:         model.Map{"URL": "{{muster.env:JOB}}"},
		}}
		s.refuses(in, model.NotFound, "muster project env set shop PW")
		wantCode(t, s.setVariables(model.Map{"PW": "one", "JOB": "job1"}), "")
		s.up(in)
		wantCode(t, s.setVariables(model.Map{"PW": "never deployed"}), "")
		wantCode(t, s.setVariables(model.Map{"PW": "two", "JOB": "job2"}), "")
		same(t, "before the deployment", []string{"u:one@db"}, s.assignedURLs())
		s.up(in)
		same(t, "after it", []string{"u:two@db"}, s.assignedURLs())
		wantCode(t, s.setVariables(nil, "PW"), "")
		s.restartServer()
		same(t, "the values", []string{"job1", "job2", "one", "pw=one", "pw=two", "two"}, s.storedValues())

		plan := s.rollBack(model.RollbackProjectInput{})
		same(t, "the warning", model.WarnVariablesRestored, plan.Warnings[0].Code)
		same(t, "after the rollback", []string{"u:one@db"}, s.assignedURLs())
		s.must(s.Jobs().Start(ctx, "shop/report", ""))
		same(t, "with the job", []string{"job1", "u:one@db"}, s.assignedURLs())

		s.down(false, model.ProjectRemoved)
		same(t, "the values after down", []string{"job2"}, s.storedValues())
	})
}

func TestProjectVariables_ReachNoChangeAndNoOtherProject(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096}, func(t *testing.T, s *shop) {
		wantCode(t, s.setVariables(model.Map{"PW": "swordfish"}), "")
		s.up(shopWithURL("u:{{muster.env:PW}}@db"))
		other := shopWithURL(s.View().Release(s.View().AppAt("shop/web").ID, 1).Env["URL"])
		other.Name = "shop2"
		s.apply(other)
		same(t, "a missing and a present variable", []string{"URL", "u:swordfish@db"}, s.assignedURLs())

		s.alter = func(_ *model.Node, m *model.InstanceReportInput) {
			if len(m.Services) > 0 && s.View().Instance(m.ID).AppPath == "shop/web" {
				m.Services[0].Status = model.ServiceFailed
				m.Services[0].Reason = "wrong password swordfish"
			}
		}
		s.pass(time.Minute)
		changes, err := s.History.ChangesAfter(ctx, 0, 10_000)
		wantCode(t, err, "")
		text, _ := json.Marshal(changes)
		same(t, "a value in a change", "", string(regexp.MustCompile(`swordfish|c3dvcmRmaXNo`).Find(text)))
		same(t, "its name in a change", true, strings.Contains(string(text), "wrong password $PW"))
	})
}

func TestProjectVariables_Limits(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096}, func(t *testing.T, s *shop) {
		large, many := strings.Repeat("x", 100<<10), model.Map{}
		for n := range model.MaxProjectVariables {
			many[fmt.Sprint("N", n)] = ""
		}
		wantCode(t, s.setVariables(model.Map{"A": large, "B": large}), "")
		for _, refused := range []model.Map{many, {"C": large}, {"C": "\x00"}, {"a b": ""}, {"COMPOSE_FILE": ""}} {
			wantCode(t, s.setVariables(refused), model.Invalid)
		}
		same(t, "the number of values", 2, len(s.storedValues()))
		s.refuses(shopWithURL("{{muster.env:A}}{{muster.env:B}}"), model.Invalid, "env.URL")
		s.refuses(shopWithURL(strings.Repeat("{{muster.env:A}}", 5000)), model.Invalid, "256 KiB")
		same(t, "for an older client", model.WarnVariablesIgnored, s.apply(shopFile("web")).Warnings[0].Code)
	})
}
