package driver

import (
	"context"
	"os"

	"github.com/muster-cloud/muster/model"
)

// Artifacts is the optional ability to install the files of a service in a machine.
type Artifacts interface {
	// Install unpacks an artifact below ArtifactsDir of a running machine and returns the path. It replaces an earlier
	// artifact of that name; if it fails, the earlier one remains. The files belong to root, and everyone can read and
	// execute them.
	// Errors: INVALID if the artifact cannot be unpacked, with the reason; LIMIT, which is also ENOSPC, if the
	// machine's disk is full; ErrNotFound and CONFLICT as in StartProcess.
	Install(ctx context.Context, a Artifact) (Installed, error)
	// Uninstall deletes an artifact by its name. A missing one is no error. ErrNotFound, CONFLICT: as in StartProcess.
	Uninstall(ctx context.Context, machine, name string) error
}

// ArtifactFinder is the optional ability to recognise an installed artifact. Without it, each start of a service
// installs its artifact again, which deletes what the service has written to that directory.
type ArtifactFinder interface {
	// FindArtifact reports whether a running machine has an artifact of that name, and returns the SHA256 with which it
	// was installed. That is empty if it was not recorded, and root in the machine can change it.
	// ErrNotFound, CONFLICT: as in StartProcess.
	FindArtifact(ctx context.Context, machine, name string) (sha256 string, found bool, err error)
}

// ArtifactsDir is the directory of artifacts in a machine; each one is at ArtifactsDir/NAME.
const ArtifactsDir = "/opt/muster"

// Artifact is a tar file, plain or compressed by gzip or zstd, or a single executable.
type Artifact struct {
	Machine  string   // the machine to install it in
	Name     string   // directory below ArtifactsDir, valid for model.CheckName; such as svc-1
	File     *os.File // read from its current offset
	FileName string   // name for a single executable; default "app"
	Unpacked int64    // limit of the unpacked size in bytes; default 4 GiB
	Entries  int      // limit of files, directories and links; default 100,000
	SHA256   string   // checksum of File, to record for ArtifactFinder; default: none
}

// Validate returns an INVALID error that names the field, if no driver could install the artifact.
func (a *Artifact) Validate() error {
	if a.File == nil {
		return model.InvalidField("file", "it is missing")
	}
	return model.CheckName("name", a.Name)
}

// Installed describes an artifact in a machine.
type Installed struct {
	Dir        string // absolute path
	Executable string // absolute path of a single executable; empty: the artifact was a tar file
	Unpacked   int64  // bytes
	Entries    int
}
