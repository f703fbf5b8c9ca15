package cli_test

import (
	"strings"
	"testing"
)

func TestProjectEnvSet_WarnsThatASecretChangesBack(t *testing.T) {
	_, _, said := answers(t, map[string]string{
		"GetProject":          `{"project": null}`,
		"SetProjectVariables": `{"setProjectVariables": {"changed": ["OTHER"]}}`,
		"ApplyProjectVariables": `{"applyProjectVariables": {"plan": {"apps": [{"name": "db", "action": "UPDATE",
			"plan": {"warnings": [{"code": "SECRET_CHANGES_BACK", "message": "pw changes back"}]}}]}}}`,
	}, "project", "env", "set", "shop", "OTHER=1", "--apply")
	if !strings.Contains(said, "warning: pw changes back") {
		t.Errorf("it said %q", said)
	}
}
