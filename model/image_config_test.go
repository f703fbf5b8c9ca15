package model_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
)

func TestParseSignal(t *testing.T) {
	for text, want := range map[string]int{
		"SIGQUIT": 3, "winch": 28, "9": 9, "SIGRTMIN+3": 37, "RTMAX-1": 63, "RTMIN": 34,
		"": 0, "0": 0, "65": 0, "RTMIN-1": 0, "RTMIN3": 0, "SIG": 0,
	} {
		if got, err := model.ParseSignal("signal", text); got != want || (err == nil) != (want != 0) {
			t.Errorf("%q: %d, %v, want %d", text, got, err, want)
		}
	}
}

func TestImageVolume_DiffersForEachPath(t *testing.T) {
	long, seen := strings.Repeat("a", model.MaxNameBytes), map[string]bool{}
	for _, owner := range []string{"db", long} {
		for _, path := range []string{"/a/b", "/a-b", "/a_b", "/a/b/2", "/ü", "/ö"} {
			name := model.ImageVolume(owner, path)
			if err := model.CheckName("name", name); err != nil || seen[name] {
				t.Errorf("%s: %s, %v", path, name, err)
			}
			seen[name] = true
		}
	}
	if !seen["db-a-b"] {
		t.Errorf("got %v", seen)
	}
}

func TestDeployServiceInput_LeavesSettingsToItsImage(t *testing.T) {
	in := model.DeployServiceInput{
		Name: "web", Type: new(model.Nano), Image: "web", Publish: &model.Published{Protocol: model.TCP},
	}
	if err := in.Validate(); err != nil {
		t.Fatal(err)
	}
	for want, image := range map[string]*model.Image{
		"neither a command": {},
		"no port":           {OCI: &model.OCIImage{Config: model.ImageConfig{Command: []string{"web"}}}},
	} {
		if _, err := in.WithImage(image); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
