package state_test

import (
	"os"
	"regexp"
	"testing"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// The changes have no object, so none is on a node of the scope.
func TestSeesChange_DeniesByDefault(t *testing.T) {
	source, err := os.ReadFile("../../../change.go")
	declared := regexp.MustCompile(`ChangeKind = "(\w+)"`).FindAllSubmatch(source, -1)
	if err != nil || len(declared) < 12 {
		t.Fatalf("%d kinds are declared: %v", len(declared), err)
	}
	kinds := []muster.ChangeKind{"ADDED_LATER"}
	for _, match := range declared {
		kinds = append(kinds, muster.ChangeKind(match[1]))
	}
	limited := state.Scope{Key: muster.KeyScope{Nodes: []string{"lab-*"}}}
	registrar := state.ScopeOf(muster.WithPrincipal(t.Context(), muster.Principal{Role: muster.Registrar}))
	for _, kind := range kinds {
		sees := func(s state.Scope) bool { return s.SeesChange(state.View{}, &muster.Change{Kind: kind}) }
		public := kind == muster.KindCluster || kind == muster.KindImage || kind == muster.KindRegistration
		secret := kind == muster.KindKey || kind == muster.KindToken
		if sees(limited) != public || sees(state.Scope{}) == secret || sees(registrar) {
			t.Errorf("%s is seen with a scope: %t, without: %t, by a registrar: %t",
				kind, sees(limited), sees(state.Scope{}), sees(registrar))
		}
	}
}
