package stack_test

import (
	"path/filepath"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/model"
)

const shopWithVariables = `name: shop
services:
  web:
    image: minimal
    command: serve
    environment: {URL: "u:${PASSWORD:?}@db", MODE: "${MODE:-test}"}
    env_file: .env
    secrets: [token]
    x-muster: {stable_for: 0s, drain_for: 0s}
secrets: {token: {environment: TOKEN}}
`

const commitAll = "git add .; git -c user.name=u -c user.email=u@shop.test commit --allow-empty -m "

func TestUp_WithVariablesOnTheServer(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", shopWithVariables+"-- .gitignore --\n.env\n-- .env --\nTOKEN=first\nMODE=live\n")
	c.sh("git init;" + commitAll + "'Open the shop'; git clone . ../clone")
	c.muster(exit.OK, "up"+wait, "not variables")
	c.muster(exit.Usage, "project env set shop PASSWORD "+secret, "NAME=VALUE")
	c.muster(exit.Usage, "project env set PASSWORD="+secret+" A=1", "give a project")
	c.muster(exit.NotFound, "project env unset shop NONE", "is not set")
	c.muster(exit.OK, "project env set shop PASSWORD=only-encrypted TOKEN="+secret, "stored PASSWORD and TOKEN")
	c.muster(exit.OK, "project env set shop TOKEN="+secret, "unchanged")
	c.muster(exit.OK, "up --plan", "from .env: MODE", "server, not .env: TOKEN", "server, not the shell: PASSWORD")
	c.muster(exit.OK, "project env list shop", "PASSWORD PENDING")

	t.Chdir("../clone")
	delete(c.env, "PASSWORD")
	c.muster(exit.Conflict, "up", "none here: MODE", "not MODE,")
	c.muster(exit.OK, "project env set shop -f ../shop/.env TOKEN="+secret, "stored MODE;")
	c.sh(commitAll + "'Add a cart'; touch untracked")
	c.muster(exit.OK, "up"+wait, "from the server: MODE, PASSWORD, TOKEN", "not only-encrypted")
	c.sh(commitAll + "'Change nothing'")
	c.muster(exit.OK, "up", "no changes")
	c.muster(exit.OK, "project env list shop", "TOKEN DEPLOYED", "not PENDING")
	c.sh("cd " + filepath.Dir(c.env["HOME"]) + "/server; grep -rq 'Add a cart' .; ! grep -r only-encrypted .")
	c.muster(exit.OK, "project env set shop TOKEN=third")
	c.muster(exit.OK, "compose restart")
	c.muster(exit.OK, "project env list shop", "TOKEN PENDING")
	c.muster(exit.OK, "project env unset shop MODE", "removed MODE")
	c.muster(exit.OK, "up --plan", "~ env.MODE", "not none here")

	c.muster(exit.OK, "project rollback shop --to 1 --wait")
	c.muster(exit.OK, "project history shop", "(clean) Open the shop 3", "(modified) Add a cart 1 yes", "not nothing")
	c.muster(exit.OK, "down -v", "keeps the variables of shop: PASSWORD, TOKEN")
	c.muster(exit.OK, "up")
}

func TestUp_NamesLocalValuesThatDifferFromTheServer(t *testing.T) {
	c := newCluster(t, 1)
	delete(c.env, "PASSWORD")
	const others = "MODE=live\nPASSWORD=of-$MODE\n"
	c.enter("shop", shopWithVariables+"-- .env --\nTOKEN=first\n"+others)
	c.muster(exit.OK, "project env set shop --file .env")
	c.muster(exit.OK, "up"+wait, "not differs")

	c.write(".env", "TOKEN="+secret+"\n"+others)
	c.muster(exit.OK, "up", "no changes", ".env differs from the server in TOKEN;", "muster project env set shop --file .env")
	c.muster(exit.OK, "compose up -d", "in TOKEN;")
	c.muster(exit.OK, "up --plan -o json", model.WarnVariablesDiffer)
	c.muster(exit.OK, "up --acknowledge VARIABLES_DIFFER", "not differs")
	c.muster(exit.OK, "project env set shop --file .env")
	c.muster(exit.OK, "up"+wait, "not no changes", "not differs")

	c.write(".env", "TAG=local\nTOKEN=\n"+others)
	c.muster(exit.OK, "up --plan", "in TOKEN;", "muster project env set shop TOKEN", "not --file")
	c.env["PASSWORD"] = secret
	c.muster(exit.OK, "up --plan", "the shell differs from the server in PASSWORD;")
}

func TestPasted_WithVariablesOnTheServer(t *testing.T) {
	c := newCluster(t, 1)
	c.muster(exit.OK, "project env set shop TOKEN=t PASSWORD="+secret)
	in := model.ComposeInput{File: shopWithVariables, Variables: "MODE=live\nTOKEN=pasted"}
	c.send(planCompose, in, "risks:[]", "env.PASSWORD")
	c.send(applyCompose, in, "version:1")
	c.send(composeFile, in, "variableNames:[MODE]")
	c.muster(exit.OK, "project env list shop", "PASSWORD DEPLOYED", "MODE PASTED")
	in.Variables = ""
	c.send(applyCompose, in, "changed:false")
	in.File = "name: shop\nservices: {web: {image: $PASSWORD}}"
	c.send(planCompose, in, "line:2,refused:true,message:the variable PASSWORD is on the server")
}
