package data_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/volume/volumedir"
	"github.com/muster-cloud/muster/internal/volume/volumefill"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/store"
	"github.com/muster-cloud/muster/server/store/restore"
)

func (o *opened) projectQuestion(name string, variables map[string]any) map[string]any {
	o.t.Helper()
	return o.questionIn(withProjects.path("questions.graphql"), name, variables)
}

func readFile(t *testing.T, path ...string) []byte {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// TestServer_Projects reads the single server, and a restored backup of the three, in which everything is encrypted.
func TestServer_Projects(t *testing.T) {
	since(t, withProjects, func(t *testing.T, r release) {
		o := openServer(t, r)
		o.compareProjects(r, "projects")

		plain, err := backup.Decrypt(bytes.NewReader(readFile(t, o.dir, "encrypted.backup")), nil, "example")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := restore.Into(t.Context(), plain, filepath.Join(o.dir, "restored"), restore.Options{}); err != nil {
			t.Fatal(err)
		}
		r.compare(t, o.dir, "variables-encrypted", loadVariables(t, filepath.Join(o.dir, "restored")))
		o = r.startServer(t, o.dir, "restored", "127.0.0.1:0")
		o.awaitServing()
		o.compareProjects(r, "projects-encrypted")
	})
}

func (o *opened) compareProjects(r release, name string) {
	r.compare(o.t, o.dir, name, o.projectQuestion("projects", nil))
	o.checkAlertTarget()

	node := o.projectQuestion("node", nil)["node"].(map[string]any)
	runtime := field(o.projectQuestion("runtime", nil), "app", "releases", 0, "spec", "runtime")
	agent := *o
	agent.key = strings.TrimSpace(string(readFile(o.t, o.dir, "agent", "access.key")))
	for list, want := range map[string]string{"secrets": "s3cr3t-of-a-file", "namedSecrets": "s3cr3t-password"} {
		node["secret"] = field(runtime, list, 0, "id")
		if got := agent.projectQuestion("secret", node)["assignedSecret"]; got != base64.StdEncoding.EncodeToString([]byte(want)) {
			o.t.Errorf("%s: the node gets %v in base64, want %s", name, got, want)
		}
	}
	files := []any{field(runtime, "mountFiles", 0, "id")}
	for _, fill := range field(runtime, "volumeFills").([]any) {
		files = append(files, field(fill, "ids", 0))
	}
	sums := map[string]string{}
	for _, id := range files {
		status, body := agent.get(fmt.Sprint("/uploads/", id))
		if status != http.StatusOK {
			o.t.Errorf("%s: the files %s are answered with %d: %s", name, id, status, body)
		}
		sums[id.(string)] = fmt.Sprintf("%x", sha256.Sum256(body))
	}
	r.compare(o.t, o.dir, "mounted-files", sums)
}

// loadVariables returns the variables of the services in a data directory.
func loadVariables(t *testing.T, dir string) map[model.ServiceID]model.Map {
	s, err := store.Open(t.Context(), store.Options{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	state, err := s.Load(t.Context())
	if err := errors.Join(err, s.Close()); err != nil {
		t.Fatal(err)
	}
	variables := map[model.ServiceID]model.Map{}
	for _, service := range state.Services {
		variables[service.ID] = service.Env
	}
	return variables
}

// checkAlertTarget receives a test message at the recorded URL, which no query shows.
func (o *opened) checkAlertTarget() {
	listener, err := net.Listen("tcp", "127.71.51.9:19000")
	if err != nil {
		o.t.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /t0k3n", func(http.ResponseWriter, *http.Request) {})
	receiver := &httptest.Server{Listener: listener, Config: &http.Server{Handler: mux}}
	receiver.Start()
	defer receiver.Close()
	answer := o.ask([]byte(`{"query": "mutation { testAlertTarget(input: {name: \"hook\"}) { problem } }"}`))
	if problem := field(answer, "testAlertTarget", "problem"); problem != "" {
		o.t.Errorf("the target of alerts: %v", problem)
	}
}

// TestAgent_LocalPaths tells the files that a service has written from those that `muster up` has sent.
func TestAgent_LocalPaths(t *testing.T) {
	since(t, withProjects, func(t *testing.T, r release) {
		o := openServer(t, r)
		volumes := map[string]string{}
		for _, bind := range field(o.projectQuestion("projects", nil), "blog", "applied", "binds").([]any) {
			source, volume := field(bind, "source").(string), field(bind, "volume").(string)
			volumes[filepath.Base(source)] = filepath.Join(o.dir, "agent", "volumes", volume)
		}
		edited := fmt.Sprintf("file:%x", sha256.Sum256([]byte("edited\n")))
		for _, c := range []struct {
			source, path, content string
			written               bool
		}{
			{"data", "app.db", "rows\x00written\x00", true},
			{"data", "app.db-wal", "written\x00", true},
			{"data", "config.yml", "two\n", false},
			{"themes", "dark.css", "one\n", false},
			{"app.conf", ".", "one\n", false},
		} {
			conflicts, err := volumefill.FindConflicts(volumes[c.source], []model.FillFile{{Path: c.path, Content: edited}})
			if err != nil || !slices.Equal(conflicts, []bool{c.written}) {
				t.Errorf("an edit of %s in %s conflicts: %v, %v", c.path, c.source, conflicts, err)
			}
			if got := readFile(t, volumes[c.source], volumefill.Subpath, c.path); string(got) != c.content {
				t.Errorf("%s in %s has %q, want %q", c.path, c.source, got, c.content)
			}
		}
	})
}

// TestAgent_VolumeIDs finds the id that the server expects at each directory of a volume.
func TestAgent_VolumeIDs(t *testing.T) {
	since(t, withProjects, func(t *testing.T, r release) {
		o := openServer(t, r)
		r.unpackVolumeIDs(t, o.dir)
		answer := o.projectQuestion("volumes", nil)
		r.compare(t, o.dir, "volumes", answer)
		for _, edge := range field(answer, "volumes", "edges").([]any) {
			found, err := volumedir.Read(filepath.Join(o.dir, "agent", "volumes", field(edge, "node", "name").(string)))
			if err != nil || found.ID == "" || found.ID != field(edge, "node", "id") {
				t.Errorf("the server has %v, and the node %+v, %v", edge, found, err)
			}
		}
	})
}

// unpackVolumeIDs restores the recorded attributes. Without the privilege for that, it stores their values as an agent
// would.
func (r release) unpackVolumeIDs(t *testing.T, dir string) {
	const attribute = "trusted.muster.volume"
	for archive := r.archive(t); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		path, id := filepath.Join(dir, header.Name), header.PAXRecords["SCHILY.xattr."+attribute]
		if id == "" || syscall.Setxattr(path, attribute, []byte(id), 0) == nil {
			continue
		}
		if err := volumedir.SetID(path, id); err != nil {
			t.Fatal(err)
		}
	}
}
