package graph_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/model"
)

// requestGenerator makes requests, most of them valid, and the others wrong in one or two ways.
type requestGenerator struct{ *rand.Rand }

func (d requestGenerator) pick(choices ...string) string { return choices[d.IntN(len(choices))] }

// value returns one of the valid values, or sometimes something else.
func (d requestGenerator) value(valid ...string) string {
	if d.IntN(25) > 0 {
		return d.pick(valid...)
	}
	return d.pick(`null`, `""`, `"7"`, `7`, `-0`, `7.0`, `7.5`, `1e2`, `1e999`, `99999999999`, `9999999999999999999999`, `true`,
		`"true"`, `[]`, `[null]`, `{}`, `{"a":null}`, `{"a":1}`, `"\ud800"`, "\"\xff\"", `"a b"`, `"\u0000"`, `["x"]`)
}

// object writes members, of which the optional ones begin with a question mark.
func (d requestGenerator) object(members ...string) string {
	var out []string
	for pair := range slices.Chunk(members, 2) {
		name, optional := strings.CutPrefix(pair[0], "?")
		switch luck := d.IntN(150); {
		case optional && luck%3 == 0, luck == 1:
			continue
		case luck == 2:
			name = strings.ToUpper(name)
		case luck == 4:
			out = append(out, fmt.Sprintf("%q:%s", name, d.value(`"again"`)))
		case luck == 5:
			out = append(out, `"extra":1`)
		}
		out = append(out, fmt.Sprintf("%q:%s", name, pair[1]))
	}
	d.Shuffle(len(out), func(a, b int) { out[a], out[b] = out[b], out[a] })
	return "{" + strings.Join(out, d.pick(",", " ,\n")) + "}"
}

const allOfAnEntry = `key cluster protocol service address port priority annotations ttl own origin owners status stale registeredAt revision`

func (d requestGenerator) request() string {
	moment := d.value(`"2000-01-01T00:00:05Z"`, `"1999-12-31T23:00:00.123456789-01:00"`)
	service := d.value(`"web"`, `"db"`, `"w\u0065b"`)
	var document, variables string
	switch d.IntN(3) {
	case 0:
		document = d.pick(operations.Heartbeat_Operation,
			`mutation ($input: HeartbeatInput!) { b: heartbeat(input: $input) { __typename p: peers ... on HeartbeatPayload { epoch peers } } }`,
			`mutation ($input: HeartbeatInput!) { heartbeat(input: $input) { epoch @skip(if: true) peers } }`)
		machine := d.object("machine", d.value(`"m-1"`), "cpuPercent", d.value(`1.5`, `3`), "memoryMb", d.value(`5`), "?diskMb", d.value(`9`), "?diskAt", moment, "?memoryPeakMb", d.value(`6`))
		hardware := d.object("cpuCount", d.value(`2`), "memoryMb", `1024`, "diskMb", `9000`, "diskUsedMb", d.value(`0`, `10`))
		condition := d.object("code", d.value(`"DISK_FULL"`), "message", d.value(`"full é"`), "?fix", d.value(`"rm"`), "?notice", d.value(`true`), "?object", d.value(`"i-1"`))
		variables = d.object("input", d.object("uid", d.value(`"UID"`), "incarnation", d.value(`1`, `1`, `1`, `1`, `2`, `0`), "?sentAt", moment, "?stopping", d.value(`false`),
			"?usage", d.object("cpuPercent", d.value(`12.5`, `-1`, `1e1`), "memoryMb", d.value(`900`), "machines", d.value(`[]`, "["+machine+"]"), "?hardware", hardware),
			"?conditions", d.value(`[]`, "["+condition+"]")))
	case 1:
		document = d.pick(operations.Register_Operation, `mutation ($input: RegisterInput!) { register(input: $input) { revision } }`,
			`mutation ($input: RegisterInput!) { r: register(input: $input) { registration { key } registration { `+allOfAnEntry+` __typename } } }`)
		variables = d.object("input", d.object("cluster", d.value(`"prod"`, `"test"`), "protocol", d.value(`"http"`), "service", service,
			"address", d.value(`"192.0.2.1"`, `"192.0.2.2"`, `"2001:DB8::1"`), "?port", d.value(`80`, `81`, `70000`), "?priority", d.value(`1`, `100`, `200`),
			"?annotations", d.value(`{}`, `{"b":"<\"é\\\u2028>","a":""}`), "?ttl", d.value(`"30s"`, `"never"`, `"1d"`)))
	default:
		document = d.pick(operations.LookUpRegistrations_Operation, operations.FindRegistrations_Operation,
			`{ registrations(annotations: {a: ""}) { entries { key } } }`,
			`query ($service: String!) { registrations(service: $service, preferred: true) { asOf complete revision entries { `+allOfAnEntry+` } } }`,
			`query ($service: String = "db") { registrations(service: $service) { entries { key } } }`,
			`query ($service: String) { registrations(cluster: "prod", protocol: $service) { entries { ...E } } } fragment E on Registration { k: key }`,
			`{ registrations(service: null) { entries { key } } }`, `{ registrations { revision } again: registrations { revision } }`)
		variables = d.object("?service", service, "?cluster", d.value(`"prod"`), "?preferred", d.value(`true`, `false`), "?address", d.value(`"192.0.2.1"`),
			"?annotations", d.value(`{}`, `{"a":""}`, `{"a":"x"}`, `{"":""}`))
	}
	text, _ := json.Marshal(document)
	return d.object("query", string(text), "variables", d.value(variables), "?operationName", d.pick(`null`, `null`, `""`, `"Heartbeat"`))
}

// transcript sends the requests of a seed to a new server, and returns its answers and what they have changed.
func transcript(t *testing.T, seed uint64, w way, shortcuts bool) (said []string, taken int64) {
	synctest.Test(t, func(t *testing.T) {
		var caller model.Principal
		a := newAPIWith(t, shortcuts, transport.Options{Authenticate: authenticateAs(&caller)})
		caller = model.Local()
		a.must(t, register, map[string]any{"id": "a"})
		n, info, d := a.registry.Node("a"), a.registry.ServerInfo(), requestGenerator{rand.New(rand.NewPCG(seed, 1))}
		beat, err := a.registry.Heartbeat(model.WithPrincipal(t.Context(), caller), model.HeartbeatInput{UID: n.UID, Incarnation: 1})
		if err != nil {
			t.Fatal(err)
		}
		random := strings.NewReplacer(string(n.UID), "UID", info.ClusterUID, "CLUSTER", beat.Epoch, "EPOCH", beat.Peers, "PEERS")
		callers := []model.Principal{
			model.Local(), model.Local(), model.Local(), model.Local(),
			{Name: "v", Role: model.Viewer},
			{},
			{Name: "r", Role: model.Registrar, Scope: model.KeyScope{Clusters: []string{"prod"}}},
			{Name: "n", Role: model.NodeAgent, NodeUID: "n-other"},
		}
		send := w(t, a)
		for range 1500 {
			k, body := d.IntN(len(callers)), d.request()
			caller = callers[k]
			answer := send(k, strings.ReplaceAll(body, `"UID"`, `"`+string(n.UID)+`"`))
			synctest.Wait()
			if strings.Contains(answer, "unknown field") { // gqlgen names any one of several
				answer = "unknown field"
			}
			if strings.Count(answer, `"message"`) == 2 { // and lists the errors of two root fields in any order
				letters := []byte(answer)
				slices.Sort(letters)
				answer = string(letters)
			}
			state, _ := json.Marshal([]any{a.registry.NodeUsage(n), a.registry.Node("a").Conditions, a.registry.View().Head().Revision})
			said = append(said, random.Replace(fmt.Sprintln(body, answer, string(state))))
			time.Sleep(time.Millisecond)
			synctest.Wait() // refusals are written at a tick, which may be this moment
		}
		caller = model.Local()
		for after := ""; ; {
			var page struct {
				AuditLog struct {
					Edges    json.RawMessage
					PageInfo struct{ EndCursor string }
				}
			}
			const audit = `query ($after: String) { auditLog(first: 100, after: $after) { edges { node { name action target outcome count } } pageInfo { endCursor } } }`
			variables := map[string]any{}
			if after != "" {
				variables["after"] = after
			}
			if err := json.Unmarshal([]byte(a.must(t, audit, variables)), &page); err != nil {
				t.Fatal(err)
			}
			if said, after = append(said, random.Replace(string(page.AuditLog.Edges))), page.AuditLog.PageInfo.EndCursor; after == "" {
				break
			}
		}
		taken = a.Stats().Shortcuts
	})
	return said, taken
}

// A server with shortcuts and one without get the same requests. They answer with the same bytes, and end with the same
// state and audit.
func TestShortcuts_AreTheSameAsGqlgen(t *testing.T) {
	for seed := range load.Size[uint64](2, 4) {
		w := []way{overHTTP, overSockets}[seed%2]
		want, none := transcript(t, seed, w, false)
		got, taken := transcript(t, seed, w, true)
		if t.Logf("seed %d: %d of 1500 requests took a shortcut", seed, taken); none != 0 || taken < 150 {
			t.Errorf("too few shortcuts, or %d on the server without", none)
		}
		for k := range want {
			if k >= len(got) || want[k] != got[k] {
				t.Fatalf("seed %d, request %d:\n%s", seed, k, cmp.Diff(want[k], got[min(k, len(got)-1)]))
			}
		}
	}
}
