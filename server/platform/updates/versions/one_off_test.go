package versions_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

func launchOneOff(f *fixture.Cluster) *model.Service {
	f.T.Helper()
	s, _, err := f.Apps.LaunchOneOff(fixture.Ctx, "web")
	if err != nil {
		f.T.Fatal(err)
	}
	return s
}

// acceptRequests lets the agent of a node accept all requests, until stop is called.
func acceptRequests(f *fixture.Cluster, n *model.Node) (stop func()) {
	there, leave := context.WithCancel(fixture.Ctx)
	go func() {
		_ = f.AgentCalls.AgentRequests(there, n.UID, n.Incarnation, func(r *model.AgentRequest) error {
			_, err := f.AgentCalls.AnswerAgentRequest(fixture.Ctx, model.AgentAnswerInput{UID: n.UID, Incarnation: n.Incarnation, ID: r.ID})
			return err
		})
	}()
	return leave
}

func TestOneOff_LastsAsLongAsItsCommand(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
		defer acceptRequests(f, f.Machines[0])()
		f.MustDeploy(fixture.WebApp(1))
		f.Advance(5 * time.Second)
		f.MustDeploy(model.DeployAppInput{Env: model.Map{"A": "next"}})
		used, abandoned := launchOneOff(f), launchOneOff(f)
		fixture.Equal(t, "the variable during a rollout", "first", used.Env["A"])
		fixture.Equal(t, "port, checks and entries", "0 [] []", fmt.Sprint(used.Port, used.Checks, used.RegisterWhenStable))
		f.Advance(2 * time.Second)
		_, release, err := f.ExecInService(fixture.Ctx, used.ID, model.ExecRequest{Session: "s", Command: []string{"x"}})
		if err != nil {
			t.Fatal(err)
		}
		statuses := func() string {
			return fmt.Sprint(f.View().Instance(used.InstanceID).Status, " ", f.View().Instance(abandoned.InstanceID).Status)
		}
		f.Advance(80 * time.Second)
		f.Is(model.AppRunning, "")
		fixture.Equal(t, "during the command", "RUNNING TERMINATED", statuses())
		release()
		f.Advance(80 * time.Second)
		fixture.Equal(t, "after the command", "TERMINATED TERMINATED", statuses())
	})
}

func TestOneOff_NeedsRoom(t *testing.T) {
	t.Parallel()
	f := fixture.NewCluster(t, 300)
	f.MustDeploy(fixture.WebApp(0))
	launchOneOff(f)
	_, _, err := f.Apps.LaunchOneOff(fixture.Ctx, "web")
	fixture.WantCode(t, err, model.NoCapacity)
}

func TestNames_AProjectSelectsAmongReplicas(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
		in := fixture.WebApp(1)
		in.Name = strings.Repeat("w", model.MaxAppNameBytes)
		for _, in.Project = range []string{"main", strings.Repeat("p", 20)} {
			d, err := f.Apps.DeployApp(fixture.Ctx, in)
			if err != nil {
				t.Fatal(err)
			}
			f.Advance(3 * time.Second)
			name, want := in.Project+"/"+in.Name+"-1", f.Apps.ReplicasOf(d.App)[0]
			s, _, err := f.Services.StartService(fixture.Ctx, model.ServiceID(name))
			if err != nil || s.ID != want.ID {
				t.Errorf("the service %s is %+v: %v", name, s, err)
			}
			i, _, err := f.Fleet.StartInstance(fixture.Ctx, model.InstanceID(name))
			if err != nil || i.ID != want.InstanceID {
				t.Errorf("the instance %s is %+v: %v", name, i, err)
			}
		}
		_, _, err := f.Services.StartService(fixture.Ctx, model.ServiceID("other/"+in.Name+"-1"))
		fixture.WantCode(t, err, model.NotFound)
	})
}

func TestOneOff_StartsNoSecondServerOnAnonymousVolumes(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{4096}, func(t *testing.T, s *fixture.Shop) {
		defer acceptRequests(s.Cluster, s.Machines[0])()
		s.PutOCI(t, "app", "a", s.Machines[0].Architecture())
		in := fixture.ShopFile("db=serve @named")
		db := &in.Apps[0].App
		db.Image, db.Entrypoint = new("app"), []string{"prepare"}
		db.Volumes = append(db.Volumes, model.VolumeMount{Name: model.ProjectVolumeName("shop", "db/lib"), Path: "/lib"})
		s.Up(in)
		try := func(settings *model.DeployAppInput, command, want string) {
			t.Helper()
			oneOff, _, err := s.LaunchOneOffWith(fixture.Ctx, "shop/db", settings)
			fixture.NoError(t, err)
			s.Advance(2 * time.Second)
			var got []string
			for _, m := range s.View().Instance(oneOff.InstanceID).Volumes {
				got = append(got, m.Path)
			}
			for _, w := range s.Seen(fixture.Ctx).InstanceWarnings(s.View().Instance(oneOff.InstanceID)) {
				got = append(got, w.Code)
			}
			request := model.ExecRequest{Session: "s", Command: strings.Fields(command)}
			if _, _, err := s.ExecInService(fixture.Ctx, oneOff.ID, request); err != nil {
				got = append(got, string(model.CodeOf(err)))
			}
			fixture.Equal(t, command, want, strings.Join(got, " "))
		}
		try(db, "prepare serve", "/named")
		try(nil, "prepare serve", "/named /lib /data VOLUME_SHARED CONFLICT")
		try(nil, "serve", "/named /lib /data VOLUME_SHARED CONFLICT")
		try(nil, "serve --version", "/named /lib /data VOLUME_SHARED")
		order(s, s.Versions.StopApps, model.ProjectStopped)
		try(nil, "serve", "/named /lib /data")
	})
}

func TestOneOff_GetsItsOwnAnonymousVolumeBelowAMount(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{4096}, func(t *testing.T, s *fixture.Shop) {
		in := fixture.ShopFile("web=serve @app")
		web := &in.Apps[0].App
		anonymous := model.VolumeMount{Name: model.ProjectVolumeName("shop", "web/app/lib"), Path: "/app/lib"}
		web.Volumes = append(web.Volumes, anonymous)
		s.Up(in)
		oneOff, _, err := s.LaunchOneOffWith(fixture.Ctx, "shop/web", web)
		fixture.NoError(t, err)
		s.Advance(10 * time.Second)
		mounts := s.View().Instance(oneOff.InstanceID).Volumes
		own := mounts[len(mounts)-1]
		if own.Path != anonymous.Path || own.Name == anonymous.Name {
			t.Fatalf("it mounts %v", mounts)
		}
		has := func(name string) bool { return s.View().NodeByUID(s.Machines[0].UID).HasVolume(name) }
		fixture.Equal(t, "its volume, while it runs", true, has(own.Name))
		s.Advance(3 * time.Minute)
		fixture.Equal(t, "its volume, afterwards", false, has(own.Name))
		fixture.Equal(t, "that of the replica", true, has(anonymous.Name))
	})
}
