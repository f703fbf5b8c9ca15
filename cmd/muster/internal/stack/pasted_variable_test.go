package stack_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/model"
)

const (
	applyWithWarnings = `mutation($in: ApplyComposeInput!) { applyCompose(input: $in) {
		plan { version changed warnings { message } } } }`
	rehearseCompose = `mutation($in: ApplyComposeInput!) { rehearseCompose(input: {update: $in}) { revision } }`

	pastedDatabase = `name: shop
services:
  db:
    image: minimal
    command: serve
    environment:
      - PASSWORD=${PW}
      - OPTIONS=one ${OPTIONAL}
    volumes: ["data:/data"]
    x-muster: {stable_for: 0s, drain_for: 0s}
volumes: {data: }
`
)

func (c *cluster) deployPasted(in model.ComposeInput, parts ...string) {
	c.t.Helper()
	c.send(applyWithWarnings, in, append(parts, "not errors")...)
	c.until(func() bool { return strings.Contains(c.muster(exit.OK, "project list"), "RUNNING") })
}

// wantEncryptedPassword fails unless the encrypted variable PW of shop has a value, and the live version has it too.
func (c *cluster) wantEncryptedPassword(value string) {
	c.t.Helper()
	c.muster(exit.OK, "project env list shop", "PW DEPLOYED")
	c.muster(exit.OK, "project env set shop PW="+value, "unchanged")
}

func TestApplyCompose_ARefusalStoresNoVariable(t *testing.T) {
	c := newCluster(t, 1)
	c.deployPasted(model.ComposeInput{File: pastedDatabase, Variables: "PW=live", EncryptVariables: true})

	renamed := strings.ReplaceAll(pastedDatabase, "data:", "rows:")
	in := model.ComposeInput{File: renamed, Variables: "PW=test", EncryptVariables: true}
	c.send(applyCompose, in, "VOLUME_LEFT_BEHIND")
	c.wantEncryptedPassword("live")
	c.send(rehearseCompose, in, "errors")
	c.wantEncryptedPassword("live")
}

func TestApplyCompose_ARepetitionStoresNoVariable(t *testing.T) {
	c := newCluster(t, 1)
	first := model.ComposeInput{File: pastedDatabase, Variables: "PW=old", EncryptVariables: true, RequestID: "first"}
	c.deployPasted(first, "version:1")
	c.deployPasted(model.ComposeInput{File: pastedDatabase, Variables: "PW=new", EncryptVariables: true}, "version:2")

	c.deployPasted(first, "version:1")
	c.wantEncryptedPassword("new")
}

func TestApplyCompose_ChangesAnEncryptedVariableWithoutTheFlag(t *testing.T) {
	c := newCluster(t, 1)
	c.deployPasted(model.ComposeInput{File: pastedDatabase, Variables: "PW=old", EncryptVariables: true})

	c.deployPasted(model.ComposeInput{File: pastedDatabase, Variables: "PW=new\nPLAIN=1"}, "version:2")
	c.wantEncryptedPassword("new")
	c.send(composeFile, model.ComposeInput{}, "variableNames:[PLAIN]")
}

func TestApplyCompose_RefusesToEmptyAValue(t *testing.T) {
	for name, isEncrypted := range map[string]bool{"plain": false, "encrypted": true} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 1)
			c.deployPasted(model.ComposeInput{File: pastedDatabase, Variables: "PW=live", EncryptVariables: isEncrypted})

			misspelt := strings.ReplaceAll(pastedDatabase, "${PW}", "${WP}")
			for risk, requests := range map[string][]model.ComposeInput{
				"risk:VARIABLE_UNSET:WP": {
					{File: misspelt},
					{File: strings.ReplaceAll(misspelt, "PASSWORD", "WP")},
				},
				"risk:VARIABLE_UNSET:PW": {
					{File: pastedDatabase, RemoveVariables: []string{"PW"}, EncryptVariables: isEncrypted},
					{File: pastedDatabase, Variables: "PW="},
				},
			} {
				for _, in := range requests {
					c.send(applyCompose, in, risk, "not OPTIONAL")
					c.send(planCompose, in, "would be empty")
				}
			}
			c.deployPasted(model.ComposeInput{File: pastedDatabase}, "version:1,changed:false")

			c.deployPasted(model.ComposeInput{File: misspelt, Acknowledge: []string{"VARIABLE_UNSET:WP"}}, "version:2")
			c.deployPasted(model.ComposeInput{File: "# again\n" + misspelt}, "version:3")
		})
	}
}

func TestApplyCompose_OnlyWarnsOfOptionalVariables(t *testing.T) {
	c := newCluster(t, 1)
	in := model.ComposeInput{File: pastedDatabase, Variables: "PW=cut$short"}
	c.deployPasted(in, "OPTIONAL is not set", "line 1 of the variables")

	changed := strings.ReplaceAll(pastedDatabase, "one ${OPTIONAL}", "two ${OPTIONAL}\n      - MAIL=${MAIL}")
	c.deployPasted(model.ComposeInput{File: changed}, "version:2", "MAIL is not set")
}

func TestApplyCompose_RefusesAnEmptyValueForTheDataOfARemovedProject(t *testing.T) {
	c := newCluster(t, 1)
	c.deployPasted(model.ComposeInput{File: pastedDatabase, Variables: "PW=live"})
	c.muster(exit.OK, "down -p shop --yes")
	c.muster(exit.OK, "project env unset shop PW")

	c.send(applyCompose, model.ComposeInput{File: pastedDatabase}, "risk:VARIABLE_UNSET:PW")
}

// A variable may be the only copy of the password for the data that a removal keeps. With a default in the file, the
// loss of that variable would go unnoticed.
func TestRemoveProject_KeepsPastedVariables(t *testing.T) {
	const file = `name: shop
services:
  db:
    image: ${IMAGE}
    command: serve
    environment: {PASSWORD: "${PW:-changeme}"}
    volumes: ["data:/data"]
    x-muster: {stable_for: 0s, drain_for: 0s}
volumes: {data: }
`
	c := newCluster(t, 1)
	c.deployPasted(model.ComposeInput{File: file, Variables: "IMAGE=minimal\nPW=" + secret})

	c.muster(exit.OK, "down -p shop --yes")
	c.muster(exit.OK, "project env list shop", "IMAGE PASTED", "PW PASTED")

	c.deployPasted(model.ComposeInput{File: file}, "version:2")
	c.deployPasted(model.ComposeInput{File: file, Variables: "PW=" + secret}, "version:2,changed:false")

	// The new version has taken the variables over, so one that it drops doesn't return with the next removal.
	c.deployPasted(model.ComposeInput{File: file, RemoveVariables: []string{"PW"}}, "version:3")
	c.muster(exit.OK, "down -p shop --volumes --yes", "the server keeps the variables of shop: IMAGE", "not PW")
	c.muster(exit.OK, "project env list shop", "IMAGE PASTED", "not PW")
	c.muster(exit.OK, "project env unset shop IMAGE")
	c.muster(exit.OK, "project env list shop", "not IMAGE")
}

func TestRemoveProject_AKeptVariableCanBeEncrypted(t *testing.T) {
	c := newCluster(t, 1)
	c.deployPasted(model.ComposeInput{File: pastedDatabase, Variables: "PW=old\nOPTIONAL=1"})
	c.muster(exit.OK, "down -p shop --yes")

	c.deployPasted(model.ComposeInput{File: pastedDatabase, Variables: "PW=new", EncryptVariables: true})

	c.wantEncryptedPassword("new")
	c.muster(exit.OK, "project env list shop", "OPTIONAL")
}
