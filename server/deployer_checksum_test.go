package server_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// The checksum of a file gives access to its content in any project, so a project's key must not learn those of others.
func TestDeployer_ReadsNoChecksumOfAnotherProject(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	w := newProjectCluster(t)
	start := w.must(admin, `{ changes(first: 1) { pageInfo { startCursor } } }`, "changes", "pageInfo", "startCursor")
	mounted := uploadMountedFile(t, w.client(admin), "a password")[0].SHA256
	upload, err := w.client(admin).Upload(t.Context(), "run", strings.NewReader("#!/bin/sh\n"), -1)
	check(t, err)
	mount := fmt.Sprintf(`runtime: {mountFiles: {path: "/f", sha256: %q}}`, mounted)
	w.change(admin, fmt.Sprintf(`applyProject(input: {name: "zebra",
		checkout: {id: "c", files: {source: "./f", checksum: %q, content: %[1]q}},
		apps: {app: {name: "files", image: "zebra.web", deployUrl: %q, %s}}})`, mounted, upload.URL, mount))
	w.awaitReplica("zebra/files")
	if _, text := w.read(operator, "query", "apps"); !strings.Contains(text, upload.SHA256) {
		t.Errorf("not even an operator reads the checksum of the upload: %.400s", text)
	}

	for _, kind := range []string{"query", "subscription"} {
		for _, template := range deployerCalls()[kind] {
			template = strings.ReplaceAll(template, "$start", start)
			ofFiles := strings.NewReplacer("$project/web", "zebra/files", "$app", "zebra/files",
				"$service", "zebra/files-1", "$instance", "zebra/files-1").Replace(template)
			for call := range map[string]bool{w.own.Replace(template): true, w.foreign.Replace(ofFiles): true} {
				_, text := w.read(deployer, kind, call)
				if strings.Contains(text, mounted) || strings.Contains(text, upload.SHA256) {
					t.Errorf("%s %s shows a checksum of another project", kind, call)
				}
			}
		}
	}

	// The manual warns that this works.
	w.change(deployer, `deployApp(input: {name: "web", project: "shop", `+mount+`})`)
}
