package cli_test

import (
	"encoding/json"
	"go/ast"
	"go/constant"
	"go/types"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/model"
)

// wantAnswerableRisks fails if a command can send a mutation, but its user could not accept a risk of that mutation.
// listed has the flags in the command's help. TestFlags_HaveAnEffect calls it for every command.
func wantAnswerableRisks(t *testing.T, c *cobra.Command, listed []string, code *commandSource) {
	t.Helper()
	// These run a cluster or simulate one. Their requests are not those of a user, and nobody is there to ask.
	if slices.Contains([]string{"muster agent", "muster dev", "muster sim"}, c.CommandPath()) {
		return
	}
	// The key of the backups is read by a mutation, so that the audit log records it.
	mutations := slices.DeleteFunc(code.mutations(), func(name string) bool { return name == "RevealVolumeBackupKey" })
	if len(mutations) == 0 {
		return
	}
	if !slices.Contains(listed, "acknowledge") {
		t.Errorf("%s can send %s, but its help omits --acknowledge", c.CommandPath(), mutations)
	}
	consent := code.field("/cmd/muster/internal/kit", "CLI", "Consent")
	if !slices.Contains(code.flows[consent], code.field("/client", "Options", "Consent")) {
		t.Errorf("%s can send %s, but its client has no Consent; use Connect", c.CommandPath(), mutations)
	}
}

// mutations returns the names of the client's mutations that a command can reach.
func (s *commandSource) mutations() (names []string) {
	operations := s.packages[modulePath+"/client/operations"].Scope()
	for node := range s.reached {
		function, ok := node.(*ast.FuncDecl)
		if !ok || s.info.Defs[function.Name] != operations.Lookup(function.Name.Name) {
			continue
		}
		text, ok := operations.Lookup(function.Name.Name + "_Operation").(*types.Const)
		if ok && strings.HasPrefix(strings.TrimSpace(constant.StringVal(text.Val())), "mutation") {
			names = append(names, function.Name.Name)
		}
	}
	slices.Sort(names)
	return names
}

// field returns a field of a struct in a directory of the module.
func (m *moduleSource) field(dir, typeName, name string) types.Object {
	pkg := m.packages[modulePath+dir]
	field, _, _ := types.LookupFieldOrMethod(pkg.Scope().Lookup(typeName).Type(), true, pkg, name)
	return field
}

// startRefusingServer returns commands for a server that refuses every request for the risk NODE_IN_USE:n1, unless
// extensions.acknowledge accepts it. An accepted request gets NOT_FOUND, which suits every mutation.
func startRefusingServer(t *testing.T) *monitor {
	risk := model.Warning{Code: model.WarnNodeInUse, Message: "n1 runs a database", Avoid: "drain it"}.AsRisk("n1")
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var request struct {
			Extensions struct{ Acknowledge []string }
		}
		if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
			t.Error(err)
		}
		answer := model.Error{Code: model.NotFound, Message: "the risk was accepted"}
		if !risk.IsAcknowledged(request.Extensions.Acknowledge) {
			answer = model.Error{Code: model.Conflict, Details: map[string]any{"risks": []model.Warning{risk}}}
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(refusal(answer))
	}))
	t.Cleanup(s.Close)
	return &monitor{t, map[string]string{"MUSTER_SERVER": s.URL, "MUSTER_KEY": someKey}}
}

// None of these commands has code for risks, and the inputs of their mutations have no field acknowledge.
func TestRisks_OfAnyMutationCanBeAnswered(t *testing.T) {
	for _, line := range []string{"key revoke n1", "instance start db", "node cordon n1", "app start web"} {
		t.Run(line, func(t *testing.T) {
			m := startRefusingServer(t)

			m.muster(exit.Conflict, line, "n1 runs a database", "drain it", "--acknowledge NODE_IN_USE:n1")
			m.muster(exit.Conflict, line+" --acknowledge NODE_IN_USE:n2", "--acknowledge NODE_IN_USE:n1")
			m.muster(exit.NotFound, line+" --acknowledge NODE_IN_USE:n1", "the risk was accepted", "not a database")
			m.muster(exit.NotFound, "--acknowledge node-in-use "+line, "the risk was accepted")
			m.answering("n", exit.Conflict, line, "n1 runs a database", "Continue?", "nothing has changed")
			m.answering("y", exit.NotFound, line, "n1 runs a database", "Continue?", "the risk was accepted")
		})
	}
}

func TestRisks_AreNotAcceptedByTheEnvironment(t *testing.T) {
	m := startRefusingServer(t)
	m.env["MUSTER_ACKNOWLEDGE"] = "NODE_IN_USE"

	m.muster(exit.Conflict, "key revoke n1", "--acknowledge NODE_IN_USE:n1")
}

// The server doesn't know the codes of a command's own questions, and would refuse the request for them.
func TestRisks_ACommandKeepsItsOwnCodesToItself(t *testing.T) {
	m := startMonitor(t)

	m.muster(exit.NotFound, "app stop web --acknowledge MIGRATION_INTERRUPTED,VOLUME_SHARED:rows")
	m.muster(exit.NotFound, "project rollback shop --acknowledge MIGRATION_INTERRUPTED")
	m.muster(exit.Usage, "app start web --acknowledge MIGRATION_INTERRUPTED", "is not the code of a confirmation")
}
