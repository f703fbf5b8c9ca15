package image

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
)

func writeFile(t *testing.T, path, content string) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o700); err != nil {
		t.Fatal(err)
	}
}

func TestReadPassword(t *testing.T) {
	for _, c := range []struct {
		whole    bool
		in, want string
	}{
		{true, "a\nb\n", "a\nb"},
		{true, "a\r\n", "a"},
		{false, "a\nnotes\n", "a"},
		{false, "{\n \"a\": 1\n}\n", "{\n \"a\": 1\n}"},
	} {
		if got, err := readPassword(strings.NewReader(c.in), c.whole); err != nil || got != c.want {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}

func TestDockerLogins_MergesAllFiles(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("DOCKER_AUTH_CONFIG", "")
	for _, name := range []string{"HOME", "DOCKER_CONFIG", "REGISTRY_AUTH_FILE", "XDG_RUNTIME_DIR", "XDG_CONFIG_HOME"} {
		t.Setenv(name, dir+"/"+name)
	}
	files := []string{
		"DOCKER_CONFIG/config.json", "REGISTRY_AUTH_FILE", "XDG_RUNTIME_DIR/containers/auth.json",
		"XDG_CONFIG_HOME/containers/auth.json", "HOME/.config/containers/auth.json",
	}
	for i, file := range files {
		auth := base64.StdEncoding.EncodeToString([]byte("user:" + file))
		writeFile(t, dir+"/"+file,
			fmt.Sprintf(`{"auths":{"all.example":{"auth":%[1]q},"r%[2]d.example/acme":{"auth":%[1]q}}}`, auth, i))
	}
	all, err := dockerLogins("", model.RegistryLogin{})
	if err != nil || len(all) != len(files)+1 || all[0].Password != files[0] {
		t.Errorf("all: %v, %v", all, err)
	}
	one, err := dockerLogins("", model.RegistryLogin{Host: "r3.example"})
	if err != nil || len(one) != 1 || one[0].Password != files[3] {
		t.Errorf("one: %v, %v", one, err)
	}
}
