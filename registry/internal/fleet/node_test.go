package fleet_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func TestRegisterNode_Identity(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	first := w.Join(t, "n1", 2, 1024)
	again := fixture.NodeInput("n1", 2, 1024)
	again.UID, again.Incarnation = &first.UID, 2

	t.Run("a restart is itself", func(t *testing.T) {
		out, err := w.RegisterNode(fixture.Ctx, again)
		if err != nil || out.Node.UID != first.UID || out.Node.Incarnation != 2 || out.Node.Subnet != first.Subnet {
			t.Fatalf("got %+v, %v", out, err)
		}
	})
	t.Run("registering twice is one change", func(t *testing.T) {
		before := w.ServerInfo().Revision
		if _, err := w.RegisterNode(fixture.Ctx, again); err != nil {
			t.Fatal(err)
		}
		if after := w.ServerInfo().Revision; after != before {
			t.Errorf("revision went from %d to %d", before, after)
		}
	})
	t.Run("an older start is superseded", func(t *testing.T) {
		old := again
		old.Incarnation = 1
		_, err := w.RegisterNode(fixture.Ctx, old)
		fixture.WantCode(t, err, model.Superseded)
		_, err = w.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: first.UID, Incarnation: 1})
		fixture.WantCode(t, err, model.Superseded)
	})
	t.Run("a stranger cannot take the name", func(t *testing.T) {
		_, err := w.RegisterNode(fixture.Ctx, fixture.NodeInput("n1", 2, 1024))
		fixture.WantCode(t, err, model.AlreadyExists)
	})
	t.Run("a copy of the state directory is told apart", func(t *testing.T) {
		twin := again
		twin.Addr, twin.Incarnation = "127.0.0.9", 3
		w.FakeAgents.Identity = func(string, int) (model.NodeUID, int64, error) { return first.UID, 2, nil }
		_, err := w.RegisterNode(fixture.Ctx, twin)
		fixture.WantCode(t, err, model.DuplicateIdentity)
		w.FakeAgents.Identity = func(string, int) (model.NodeUID, int64, error) { return "", 0, errors.New("refused") }
		out, err := w.RegisterNode(fixture.Ctx, twin)
		if err != nil || out.Node.Addr != "127.0.0.9" {
			t.Errorf("an address change with nobody at the old one: %+v, %v", out, err)
		}
	})
	t.Run("the answer to a first registration got lost", func(t *testing.T) {
		in := fixture.NodeInput("n3", 2, 1024)
		in.BirthToken = "a secret of n3"
		lost, err := w.RegisterNode(fixture.Ctx, in)
		if err != nil {
			t.Fatal(err)
		}
		if n := lost.Node; n.BirthHash == "" || strings.Contains(n.BirthHash, in.BirthToken) {
			t.Errorf("the token is kept as %q, want a hash", n.BirthHash)
		}
		in.Incarnation, in.BootID = 2, "another" // neither the agent nor its host is as it was
		other := model.NodeUID("n-of-another-database")
		for _, in.UID = range []*model.NodeUID{nil, &other} {
			if out, err := w.RegisterNode(fixture.Ctx, in); err != nil || out.Node.UID != lost.Node.UID || out.Node.Incarnation != 2 {
				t.Errorf("got %+v, %v", out, err)
			}
		}
		in.UID, in.BirthToken = nil, "a secret of somebody's"
		_, err = w.RegisterNode(fixture.Ctx, in)
		fixture.WantCode(t, err, model.AlreadyExists)
	})
	t.Run("a copy from before the first registration is told apart", func(t *testing.T) {
		in := fixture.NodeInput("n4", 2, 1024)
		in.BirthToken = "a secret of n4"
		first, err := w.RegisterNode(fixture.Ctx, in)
		if err != nil {
			t.Fatal(err)
		}
		w.FakeAgents.Identity = func(string, int) (model.NodeUID, int64, error) { return first.Node.UID, 1, nil }
		in.ID, in.Addr = "n5", "127.0.0.5"
		_, err = w.RegisterNode(fixture.Ctx, in)
		fixture.WantCode(t, err, model.DuplicateIdentity)
	})
	t.Run("an unknown uid is a new node", func(t *testing.T) {
		uid := model.NodeUID("n-of-another-database")
		in := fixture.NodeInput("n2", 2, 1024)
		in.UID = &uid
		out, err := w.RegisterNode(fixture.Ctx, in)
		if err != nil || out.Node.UID == uid || out.Node.Subnet == first.Subnet {
			t.Errorf("got %+v, %v", out, err)
		}
	})
}

func TestRegisterNode_RefusesBadInput(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	for name, c := range map[string]struct {
		change func(*model.RegisterNodeInput)
		field  string
	}{
		"an empty id":         {func(in *model.RegisterNodeInput) { in.ID = "" }, "id"},
		"a long id":           {func(in *model.RegisterNodeInput) { in.ID = model.NodeID(strings.Repeat("x", 300)) }, "id"},
		"a control character": {func(in *model.RegisterNodeInput) { in.ID = "a\x07b" }, "id"},
		"a NUL":               {func(in *model.RegisterNodeInput) { in.Hostname = "a\x00b" }, "hostname"},
		"broken UTF-8":        {func(in *model.RegisterNodeInput) { in.Labels = model.Map{"k": "\xff"} }, "labels.k"},
		"negative capacity":   {func(in *model.RegisterNodeInput) { in.MemoryMB = -1 }, "memoryMb"},
		"no CPU":              {func(in *model.RegisterNodeInput) { in.CPUCount = 0 }, "cpuCount"},
		"a name for an IP":    {func(in *model.RegisterNodeInput) { in.Addr = "localhost" }, "addr"},
		"a port too high":     {func(in *model.RegisterNodeInput) { in.Port = 70000 }, "port"},
		"an unknown role":     {func(in *model.RegisterNodeInput) { in.Role = "KING" }, "role"},
		"no incarnation":      {func(in *model.RegisterNodeInput) { in.Incarnation = 0 }, "incarnation"},
	} {
		t.Run(name, func(t *testing.T) {
			in := fixture.NodeInput("n1", 2, 1024)
			c.change(&in)
			_, err := w.RegisterNode(fixture.Ctx, in)
			fixture.WantCode(t, err, model.Invalid)
			if got := err.(*model.Error).Field; got != c.field {
				t.Errorf("field %q (%v), want %q", got, err, c.field)
			}
		})
	}
	if got := w.ServerInfo().Revision; got != 0 {
		t.Errorf("refused input made %d changes", got)
	}
}

func TestRemoveNode_LosesItsInstancesAndRefusesIt(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := w.Join(t, "n1", 4, 4096)
	kept, going := w.Launch(t, fixture.Launch(model.Nano)), w.Launch(t, fixture.Launch(model.Nano))
	if _, _, err := w.TerminateInstance(fixture.Ctx, going.ID); err != nil {
		t.Fatal(err)
	}
	removed, _, err := w.RemoveNode(fixture.Ctx, "n1")
	if err != nil || removed.Status != model.Removed || removed.StatusReason != "removed by alice" {
		t.Fatalf("remove: %+v, %v", removed, err)
	}
	if w.Node("n1") != nil {
		t.Error("a removed node is shown")
	}
	fixture.WantStatus(t, w, kept.ID, model.Lost)
	fixture.WantStatus(t, w, going.ID, model.Terminated)
	_, err = w.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: n.UID, Incarnation: 1})
	fixture.WantCode(t, err, model.UnknownNode)
	in := fixture.NodeInput("n1", 4, 4096)
	in.UID = &n.UID
	_, err = w.RegisterNode(fixture.Ctx, in)
	fixture.WantCode(t, err, model.Forbidden)
	if fresh := w.Join(t, "n1", 4, 4096); fresh.UID == n.UID || fresh.Subnet == n.Subnet {
		t.Errorf("a new machine of that name is %+v", fresh)
	}
	if gone, _, err := w.TerminateInstance(fixture.Ctx, kept.ID); err != nil || gone.Status != model.Terminated {
		t.Errorf("terminating a lost instance: %+v, %v", gone, err)
	}
	_, _, err = w.RemoveNode(fixture.Ctx, "nosuch")
	fixture.WantCode(t, err, model.NotFound)
}

func TestRegisterNode_SubnetsRunOut(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{Opts: fixture.OptionsWithNetwork("10.9.0.0/23")})
	w.Join(t, "a", 1, 1024)
	w.Join(t, "b", 1, 1024)
	_, err := w.RegisterNode(fixture.Ctx, fixture.NodeInput("c", 1, 1024))
	fixture.WantCode(t, err, model.Limit)
}

func TestNodes_Pages(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	for _, id := range []string{"c", "a", "e", "b", "d"} {
		w.Join(t, id, 1, 1024)
	}
	var got []string
	two := 2
	page := model.PageInput{First: &two}
	for {
		c, err := w.Nodes(nil, page)
		if err != nil {
			t.Fatal(err)
		}
		if c.TotalCount() != 5 {
			t.Fatalf("total %d, want 5", c.TotalCount())
		}
		for _, e := range c.Edges {
			got = append(got, string(e.Node.ID))
		}
		if !c.PageInfo.HasNextPage {
			break
		}
		page.After = c.PageInfo.EndCursor
	}
	if strings.Join(got, "") != "abcde" {
		t.Errorf("pages gave %v", got)
	}
	million := 1_000_000
	_, err := w.Nodes(nil, model.PageInput{First: &million})
	fixture.WantCode(t, err, model.Invalid)
	garbage := "???"
	_, err = w.Nodes(nil, model.PageInput{After: &garbage})
	fixture.WantCode(t, err, model.Invalid)
}

// What is gone can still be asked for by its name.
func TestChanges_OfARemovedNodeByItsName(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := w.Join(t, "a", 1, 300)
	if _, _, err := w.RemoveNode(fixture.Ctx, "a"); err != nil {
		t.Fatal(err)
	}
	found, err := w.Changes(fixture.Ctx, nil, new("a"), nil)
	if err != nil || len(found.Edges) != 2 || found.Edges[1].Node.ObjectID != string(n.UID) {
		t.Errorf("%+v, %v, want that it joined and was removed", found, err)
	}
}

func TestRegisterNode_MovesAnIdleNodeToAnotherNetwork(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := fixture.Open(t, fixture.Setup{Dir: dir, Opts: fixture.OptionsWithNetwork("10.9.0.0/16")})
	busy := w.Join(t, "busy", 1, 1024)
	if _, _, err := w.LaunchInstance(fixture.Ctx, fixture.Launch(model.Nano)); err != nil {
		t.Fatal(err)
	}
	idle := w.Join(t, "idle", 1, 1024)
	w.Stop()
	w = fixture.Open(t, fixture.Setup{Dir: dir, Opts: fixture.OptionsWithNetwork("10.20.0.0/16")})
	for n, want := range map[*model.Node]string{busy: "10.9.0.0/24", idle: "10.20.0.0/24"} {
		in := fixture.NodeInput(string(n.ID), 1, 1024)
		in.UID, in.Incarnation = &n.UID, 2
		if _, err := w.RegisterNode(fixture.Ctx, in); err != nil {
			t.Fatal(err)
		}
		if got := w.Node(string(n.ID)).Subnet; got != want {
			t.Errorf("%s has %s, want %s", n.ID, got, want)
		}
	}
}
