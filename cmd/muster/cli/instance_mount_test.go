package cli_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/cli"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/internal/test/terminaltest"
)

func TestInstance_AsksBeforeItMountsTheVolumeOfAnother(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		answer := `{"data":{"instance":{"name":"bob"},"planMounts":[{"message":"it has the data of ann"}]}}`
		if strings.Contains(string(body), "mutation") {
			answer = `{"errors":[{"message":"it was sent","extensions":{"code":"NOT_FOUND"}}]}`
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, answer)
	}))
	defer server.Close()
	env := map[string]string{"MUSTER_SERVER": server.URL, "MUSTER_KEY": someKey}
	for _, command := range []string{"instance launch --type NANO -v data:/srv", "instance update bob -v data:/srv"} {
		for _, c := range []struct {
			flag, typed string
			want        int
		}{{"", "n", exit.Conflict}, {"", "y", exit.NotFound}, {" --yes", "n", exit.NotFound}} {
			screen, keys, read := terminaltest.Open(t, 200)
			if _, err := keys.WriteString(c.typed + "\n"); err != nil {
				t.Fatal(err)
			}
			std := cli.Std{Program: "muster", In: screen, Out: screen, Err: screen}
			std.LookupEnv = func(name string) (string, bool) { return env[name], env[name] != "" }
			code := cli.Main(t.Context(), strings.Fields(command+c.flag), std)
			if shown := read(); code != c.want || strings.Contains(shown, "data of ann") != (c.flag == "") {
				t.Errorf("%s%s ended with %d after %q, want %d: %s", command, c.flag, code, c.typed, c.want, shown)
			}
		}
	}
}

// The command itself asks about the volume of a persistent instance, and the server refuses a second writer. One answer
// is enough for both, but --yes accepts no risk.
func TestInstance_AsksOnceAboutASharedVolume(t *testing.T) {
	const warning = `"code":"VOLUME_SHARED","message":"it has the data of ann"`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		answer := `{"data":{"instance":{"name":"bob"},"planMounts":[{` + warning + `}]}}`
		if strings.Contains(string(body), "VOLUME_SHARED:data") {
			answer = `{"errors":[{"message":"the risk was accepted","extensions":{"code":"NOT_FOUND"}}]}`
		} else if strings.Contains(string(body), "mutation") {
			risk := `{"risk":"VOLUME_SHARED:data",` + warning + `}`
			answer = `{"errors":[{"extensions":{"code":"CONFLICT","risks":[` + risk + `]}}]}`
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, answer)
	}))
	defer server.Close()
	m := &monitor{t, map[string]string{"MUSTER_SERVER": server.URL, "MUSTER_KEY": someKey}}

	for _, line := range []string{"instance launch --type NANO -v data:/srv", "instance update bob -v data:/srv"} {
		m.muster(exit.Conflict, line, "the data of ann", "--acknowledge VOLUME_SHARED:data")
		m.muster(exit.Conflict, line+" --yes", "--acknowledge VOLUME_SHARED:data")
		m.muster(exit.NotFound, line+" --acknowledge VOLUME_SHARED:data", "the risk was accepted")
		// A second question would get the no.
		m.answering("y\nn", exit.NotFound, line, "the data of ann", "the risk was accepted")
	}
}

func TestInstanceUpdate_NamesANewVolume(t *testing.T) {
	code, _, said := answers(t, map[string]string{
		"InstanceByID":     `{"instance": {"id": "i-7"}}`,
		"PlanMounts":       `{"planMounts": []}`,
		"UpdateInstance":   `{"updateInstance": {"instance": {"id": "i-7", "node": {"id": "a"}}}}`,
		"ListVolumes":      `{"volumes": {"edges": [{"node": {"name": "data"}}], "pageInfo": {}}}`,
		"InstanceWarnings": `{"instance": {"warnings": []}}`,
	}, "instance", "update", "i-7", "-v", "data:/srv", "-v", "hmoe:/home", "-v", "/srv:/mnt")
	if want := "  volume hmoe at /home: new and empty\n"; code != exit.OK || said != want {
		t.Errorf("it ended with %d and said %q, want %q", code, said, want)
	}
}

func TestInstanceStart_NamesTheVolumeOfAnother(t *testing.T) {
	code, _, said := answers(t, map[string]string{
		"InstanceByID":     `{"instance": {"id": "i-7"}}`,
		"StartInstance":    `{"startInstance": {"instance": {"id": "i-7"}}}`,
		"InstanceWarnings": `{"instance": {"warnings": [{"code": "VOLUME_SHARED", "message": "it has the data of ann"}]}}`,
	}, "instance", "start", "i-7")
	if code != exit.OK || !strings.Contains(said, "it has the data of ann") {
		t.Errorf("it ended with %d and said %q", code, said)
	}
}
