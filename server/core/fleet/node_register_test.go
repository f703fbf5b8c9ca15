package fleet_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// An agent that has restarted registers with its uid and a higher incarnation (the count of its starts), and is the
// same node as before. Repeating that registration commits nothing.
func TestRegisterNode_ARestartedAgentIsTheSameNode(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1"})
	afterRestart := firstRegistration(nodeSpec{ID: "n1"})
	afterRestart.UID, afterRestart.Incarnation = &node.UID, node.Incarnation+1

	registered, err := server.NodeSync.RegisterNode(fixture.Ctx, afterRestart)
	fixture.NoError(t, err)
	fixture.Equal(t, "uid", node.UID, registered.Node.UID)
	fixture.Equal(t, "subnet", node.Subnet, registered.Node.Subnet)
	fixture.Equal(t, "incarnation", afterRestart.Incarnation, registered.Node.Incarnation)

	revision := server.Insight.ServerInfo().Revision
	_, err = server.NodeSync.RegisterNode(fixture.Ctx, afterRestart)
	fixture.NoError(t, err)
	fixture.Equal(t, "revision after the repetition", revision, server.Insight.ServerInfo().Revision)
}

// The incarnation counts the starts of an agent. Once a later start has registered, calls of an earlier one are
// refused.
func TestRegisterNode_SupersedesEarlierStartsOfTheAgent(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1"})
	earlierStart := firstRegistration(nodeSpec{ID: "n1"}) // the incarnation with which the node has joined
	earlierStart.UID = &node.UID
	laterStart := earlierStart
	laterStart.Incarnation++

	_, err := server.NodeSync.RegisterNode(fixture.Ctx, laterStart)
	fixture.NoError(t, err)

	_, err = server.NodeSync.RegisterNode(fixture.Ctx, earlierStart)
	fixture.WantCode(t, err, model.Superseded)
	_, err = server.Heartbeats.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: node.UID, Incarnation: earlierStart.Incarnation})
	fixture.WantCode(t, err, model.Superseded)
}

// A machine that does not know the uid of a node, which the server issues at the first registration, can't register
// under that node's name.
func TestRegisterNode_RefusesANameThatIsTaken(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "n1"})

	_, err := server.NodeSync.RegisterNode(fixture.Ctx, firstRegistration(nodeSpec{ID: "n1"})) // has no uid

	fixture.WantCode(t, err, model.AlreadyExists)
}

// A known uid at a new address is a node that has moved, or a copy of its disk. The server asks at the old address, and
// refuses the newcomer if the node still answers there.
func TestRegisterNode_AcceptsANewAddressOnlyIfTheOldOneIsSilent(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1"})
	atNewAddress := firstRegistration(nodeSpec{ID: "n1"})
	atNewAddress.UID, atNewAddress.Incarnation = &node.UID, node.Incarnation+1
	atNewAddress.Addr = "127.0.0.9"

	// FakeAgents.Identity is the answer that the server gets at the old address.
	stillAnswers := func(string, int) (model.NodeUID, int64, error) { return node.UID, node.Incarnation, nil }
	server.FakeAgents.Identity = stillAnswers
	_, err := server.NodeSync.RegisterNode(fixture.Ctx, atNewAddress)
	fixture.WantCode(t, err, model.DuplicateIdentity)

	nobodyAnswers := func(string, int) (model.NodeUID, int64, error) { return "", 0, errors.New("refused") }
	server.FakeAgents.Identity = nobodyAnswers
	moved, err := server.NodeSync.RegisterNode(fixture.Ctx, atNewAddress)
	fixture.NoError(t, err)
	fixture.Equal(t, "address", "127.0.0.9", moved.Node.Addr)
}

// An agent learns its uid from the answer to its first registration. If that answer is lost, the server recognizes the
// agent by its birth token, a secret that the agent has made up and of which the server stores a hash.
func TestRegisterNode_RecognizesAnAgentByItsBirthToken(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	input := firstRegistration(nodeSpec{ID: "n1"})
	input.BirthToken = "the secret of n1"
	lostAnswer, err := server.NodeSync.RegisterNode(fixture.Ctx, input)
	fixture.NoError(t, err)
	if hash := lostAnswer.Node.BirthHash; hash == "" || strings.Contains(hash, input.BirthToken) {
		t.Errorf("the token is stored as %q, want a hash", hash)
	}

	// The machine reboots. Its agent has no uid, or still that of another cluster.
	input.Incarnation++
	input.BootID = "another boot"
	for _, uid := range []*model.NodeUID{nil, new(model.NodeUID("n-of-another-database"))} {
		input.UID = uid
		registered, err := server.NodeSync.RegisterNode(fixture.Ctx, input)
		fixture.NoError(t, err)
		fixture.Equal(t, "uid", lostAnswer.Node.UID, registered.Node.UID)
		fixture.Equal(t, "incarnation", input.Incarnation, registered.Node.Incarnation)
	}

	// With another token, the agent is a stranger that asks for a name which is taken.
	input.UID, input.BirthToken = nil, "the secret of another machine"
	_, err = server.NodeSync.RegisterNode(fixture.Ctx, input)
	fixture.WantCode(t, err, model.AlreadyExists)
}

// A disk that was copied before the first registration has no uid, but the same birth token, by which the server
// recognizes an agent. The copy is refused while the original answers, even under another name.
func TestRegisterNode_RefusesACopyWithTheSameBirthToken(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	original := firstRegistration(nodeSpec{ID: "original"})
	original.BirthToken = "a shared secret"
	registered, err := server.NodeSync.RegisterNode(fixture.Ctx, original)
	fixture.NoError(t, err)
	originalAnswers := func(string, int) (model.NodeUID, int64, error) {
		return registered.Node.UID, original.Incarnation, nil
	}
	server.FakeAgents.Identity = originalAnswers // the server asks at the original's address who is there

	copied := original
	copied.ID, copied.Addr = "copy", "127.0.0.5"
	_, err = server.NodeSync.RegisterNode(fixture.Ctx, copied)

	fixture.WantCode(t, err, model.DuplicateIdentity)
}

// An agent with a uid that this server has never issued becomes a new node, with a new uid and its own subnet.
func TestRegisterNode_AnUnknownUIDIsANewNode(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	neighbour := joinNode(t, server, nodeSpec{ID: "n1"})
	foreignUID := model.NodeUID("n-of-another-database")
	input := firstRegistration(nodeSpec{ID: "n2"})
	input.UID = &foreignUID

	registered, err := server.NodeSync.RegisterNode(fixture.Ctx, input)

	fixture.NoError(t, err)
	if node := registered.Node; node.UID == foreignUID || node.Subnet == neighbour.Subnet {
		t.Errorf("node = %+v, want a new uid and a subnet other than %s", node, neighbour.Subnet)
	}
}

// An invalid registration is refused with the name of the field, and commits nothing.
func TestRegisterNode_RefusesInvalidInput(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	type input = model.RegisterNodeInput
	tooLong := model.NodeID(strings.Repeat("x", 300))
	for _, test := range []struct {
		name      string
		edit      func(*input)
		wantField string
	}{
		{name: "an empty id", edit: func(in *input) { in.ID = "" }, wantField: "id"},
		{name: "a long id", edit: func(in *input) { in.ID = tooLong }, wantField: "id"},
		{name: "a control character", edit: func(in *input) { in.ID = "a\x07b" }, wantField: "id"},
		{name: "a NUL", edit: func(in *input) { in.Hostname = "a\x00b" }, wantField: "hostname"},
		{name: "invalid UTF-8", edit: func(in *input) { in.Labels = model.Map{"k": "\xff"} }, wantField: "labels.k"},
		{name: "negative memory", edit: func(in *input) { in.MemoryMB = -1 }, wantField: "memoryMb"},
		{name: "no CPU", edit: func(in *input) { in.CPUCount = 0 }, wantField: "cpuCount"},
		{name: "a host name as address", edit: func(in *input) { in.Addr = "localhost" }, wantField: "addr"},
		{name: "a port above 65535", edit: func(in *input) { in.Port = 70000 }, wantField: "port"},
		{name: "an unknown role", edit: func(in *input) { in.Role = "KING" }, wantField: "role"},
		{name: "no incarnation", edit: func(in *input) { in.Incarnation = 0 }, wantField: "incarnation"},
	} {
		t.Run(test.name, func(t *testing.T) {
			registration := firstRegistration(nodeSpec{ID: "n1"})
			test.edit(&registration)

			_, err := server.NodeSync.RegisterNode(fixture.Ctx, registration)

			wantInvalidField(t, err, test.wantField)
			fixture.Equal(t, "revision, which any commit would raise", 0, server.Insight.ServerInfo().Revision)
		})
	}
}

// Each node gets a /24 of the instance network, so a /23 is enough for two nodes.
func TestRegisterNode_IsRefusedWhenSubnetsRunOut(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{Opts: fixture.OptionsWithNetwork("10.9.0.0/23")})
	joinNode(t, server, nodeSpec{ID: "n1"})
	joinNode(t, server, nodeSpec{ID: "n2"})

	_, err := server.NodeSync.RegisterNode(fixture.Ctx, firstRegistration(nodeSpec{ID: "n3"}))

	fixture.WantCode(t, err, model.Limit)
}

// After the server was given another instance network, a node moves there at its next registration. A node with
// instances keeps its subnet, because they use its addresses.
func TestRegisterNode_MovesOnlyAnIdleNodeToANewNetwork(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	server := fixture.Open(t, fixture.Setup{Dir: dir, Opts: fixture.OptionsWithNetwork("10.9.0.0/16")})
	busy := joinNode(t, server, nodeSpec{ID: "busy"})
	server.Launch(t, fixture.Launch(model.Nano)) // on the only node so far
	idle := joinNode(t, server, nodeSpec{ID: "idle"})
	server.Stop()

	server = fixture.Open(t, fixture.Setup{Dir: dir, Opts: fixture.OptionsWithNetwork("10.20.0.0/16")})
	for _, node := range []*fakeNode{busy, idle} {
		afterRestart := firstRegistration(nodeSpec{ID: string(node.ID)})
		afterRestart.UID, afterRestart.Incarnation = &node.UID, node.Incarnation+1
		_, err := server.NodeSync.RegisterNode(fixture.Ctx, afterRestart)
		fixture.NoError(t, err)
	}

	fixture.Equal(t, "subnet of the busy node", "10.9.0.0/24", server.View().LiveNode("busy").Subnet)
	fixture.Equal(t, "subnet of the idle node", "10.20.0.0/24", server.View().LiveNode("idle").Subnet)
}
