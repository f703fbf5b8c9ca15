package model

// MaxCheckoutEntries limits each list of a Checkout.
const MaxCheckoutEntries = 4096

// Checkout describes the directory from which a client deploys a project. The server compares it with the last one,
// and stores its checksums only in a keyed form, which confirms no guess.
type Checkout struct {
	// ID identifies the directory. A copy or a new clone has another one, also at the same path.
	ID string `json:"id"`
	// Repository names the git repository and the subdirectory; empty outside of one.
	Repository string             `json:"repository,omitempty"`
	Variables  []CheckoutVariable `json:"variables,omitempty"`
	// EnvFiles has the env_file entries of the services that git does not track, including missing ones.
	EnvFiles []string       `json:"envFiles,omitempty"`
	Paths    []CheckoutPath `json:"paths,omitempty"`
	Files    []CheckoutFile `json:"files,omitempty"`
	// Commit is stored with a new version, not with the checkout; nil for none.
	Commit *GitCommit `json:"commit,omitempty"`
	// Inputs and Profiles are stored with a new version too.
	Inputs   []InputFile `json:"inputs,omitempty"`
	Profiles []string    `json:"profiles,omitempty"`
}

// MaxCommitSubjectBytes limits the subject of a GitCommit.
const MaxCommitSubjectBytes = 256

// GitCommit is a commit of a git repository, as a client has described it.
type GitCommit struct {
	Hash    string `json:"hash"`
	Subject string `json:"subject"`
	// Clean reports that the working tree had neither changes nor untracked files; nil if git did not tell.
	Clean *bool `json:"clean"`
}

// CheckoutVariable is a variable that the files of a project read.
type CheckoutVariable struct {
	Name    string `json:"name"`
	EnvFile string `json:"envFile,omitempty"` // one of Checkout.EnvFiles; empty for a substitution
	// Checksum is the SHA-256 of its name and value. It is empty if the variable is unset or Empty.
	Checksum string `json:"checksum,omitempty"`
	Empty    bool   `json:"empty,omitempty"`
	// Untracked reports that the value comes from a file that git does not track.
	Untracked bool `json:"untracked,omitempty"`
	// SetBy is the checkout that has last changed the value. The server sets it.
	SetBy string `json:"setBy,omitempty"`
	// OnServer reports that the value is that of a ProjectVariable. The server sets it.
	OnServer bool `json:"onServer,omitempty"`
}

// CheckoutPath is the source of a local path that has a volume.
type CheckoutPath struct {
	Source   string `json:"source"`             // as in Bind
	Location string `json:"location,omitempty"` // MACHINE:PATH
	// Identity stays the same when the source is renamed or edited.
	Identity string `json:"identity,omitempty"`
	// Fingerprint is a SHA-256 of its names and contents. It is empty for an empty source.
	Fingerprint string `json:"fingerprint,omitempty"`
	// ChangedAt is the time of its last change by the client's clock, in RFC 3339. It is empty if the last
	// checkout had no files there, or has not deployed the path.
	ChangedAt string `json:"changedAt,omitempty"`
	// KeepsData reports that the user has chosen the live data over local changes that are not safe.
	KeepsData bool `json:"keepsData,omitempty"`
}

// CheckoutFile is a local file or directory that is mounted as a part of a release.
type CheckoutFile struct {
	Source   string `json:"source"`
	Checksum string `json:"checksum"` // as in FileMount.SHA256
	// Content is a SHA-256 without owners, and without the modes that depend on the umask.
	Content string `json:"content"`
	// Mounted is the id of the file that the releases have for it. The server sets it.
	Mounted string `json:"mounted,omitempty"`
}

// The codes of the warnings of a ProjectPlan about checkouts and local paths.
const (
	// WarnVariableUnset: an environment variable has a value in the live version, and none now. For a single app,
	// the variable came from `--env-file`.
	WarnVariableUnset = "VARIABLE_UNSET"
	// WarnVariableChanged: an untracked file changes or adds to the values that another checkout has deployed.
	WarnVariableChanged = "VARIABLE_CHANGED"
	// WarnDirectoryRenamed: a bind mount has newer data in another project's volume, or in another directory.
	WarnDirectoryRenamed = "DIRECTORY_RENAMED"
	// WarnPathNotShared: two projects each have their own copy of a bind mount.
	WarnPathNotShared = "PATH_NOT_SHARED"
	// WarnPathInUse: a program outside of muster writes to the source of a bind mount, or another project writes to a
	// source that is about to be copied or was renamed.
	WarnPathInUse = "PATH_IN_USE"
	// WarnDirectoryReplaced: the source of a bind mount is missing, empty or replaced, and the live data stays.
	WarnDirectoryReplaced = "DIRECTORY_REPLACED"
	// WarnFileNotSent: the command line of `exec` or `run` names a mounted file whose local changes were not sent.
	WarnFileNotSent = "FILE_NOT_SENT"
	// WarnFilesSetAside: a rollback replaces or removes files of a bind mount. `muster volume export --kept` gets them.
	WarnFilesSetAside = "FILES_SET_ASIDE"
	// WarnFilesStay: a rollback does not undo some files of a bind mount, because services have written there.
	WarnFilesStay = "FILES_STAY"
)
