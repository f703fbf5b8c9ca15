package imagebuild

import (
	"os"
	"testing"
)

func TestBuild_FitsTheKindOfDocker(t *testing.T) {
	for name, c := range map[string]struct{ help, succeeds string }{
		"buildx":             {"--load", `[ "$4" = --load ]`},
		"the legacy builder": {"--label", `[ "$4" != --load ]`},
		"podman":             {"--layers", `[ "$BUILDAH_FORMAT" = docker ]`},
	} {
		dir := t.TempDir()
		t.Setenv("PATH", dir)
		script := "#!/bin/sh\necho " + c.help + "\n" + c.succeeds + "\n"
		if err := os.WriteFile(dir+"/docker", []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
		b := Build{Builder: "docker", dir: dir}
		build, _ := b.commands(t.Context(), "image.tar")
		if err := b.command(t.Context(), build...).Run(); err != nil {
			t.Errorf("%s: %v: %v", name, build, err)
		}
	}
}
