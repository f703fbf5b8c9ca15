package model_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
)

func TestCheckDigest(t *testing.T) {
	good := "sha256:" + strings.Repeat("0a", 32)
	if err := model.CheckDigest("digest", good); err != nil {
		t.Error(err)
	}
	for _, bad := range []string{"", "sha256:", good[:70], good + "0", strings.ToUpper(good), "sha512:" + good[7:], "sha256:../" + strings.Repeat("a", 61), good[7:]} {
		if err := model.CheckDigest("digest", bad); model.CodeOf(err) != model.Invalid {
			t.Errorf("%q: %v", bad, err)
		}
	}
}

func TestReport_ImagesAreNamesOrRefs(t *testing.T) {
	ref := model.ImageRef("web", "sha256:"+strings.Repeat("ab", 32))
	if ref != "web@abababababab" || model.ImageRef("web", "") != "web" {
		t.Fatalf("the ref is %q", ref)
	}
	for image, valid := range map[string]bool{
		"minimal": true, ref: true, "": false, "@abababababab": false, "web@": false, "web@abab": false, "web@ABABABABABAB": false, "../web@abababababab": false,
	} {
		in := model.ReportInstancesInput{UID: "n", Images: []string{image}}
		if err := in.Validate(); (err == nil) != valid {
			t.Errorf("%q: %v", image, err)
		}
	}
}
