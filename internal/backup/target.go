package backup

import (
	"cmp"
	"context"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
)

// Target stores backups in a directory or a bucket. Its methods are safe for concurrent use.
type Target interface {
	// String returns the path or URL of the target, without secrets.
	String() string
	// Names lists all complete files whose names begin with prefix, in any order, with only Name and Size.
	Names(ctx context.Context, prefix string) ([]Stored, error)
	// Write stores the output of the callback under name. The name appears only after everything has been stored. size
	// is the estimated maximum of the output in bytes.
	Write(ctx context.Context, name string, size int64, write func(io.Writer) error) error
	// Open returns the content of a backup. The caller closes it.
	Open(ctx context.Context, name string) (io.ReadCloser, error)
	// Remove removes a backup.
	Remove(ctx context.Context, name string) error
	// CleanUp removes the remains of interrupted writes to names that begin with prefix.
	CleanUp(ctx context.Context, prefix string) error
}

// Stored describes a backup in a target.
type Stored struct {
	Name string    `json:"name"`
	At   time.Time `json:"at"`
	Size int64     `json:"size"` // in bytes
	// Epoch is the database epoch in the file name. It is empty for older names.
	Epoch string `json:"epoch,omitempty"`
}

// Cluster returns the uid of the cluster in the name of a result of List.
func (s Stored) Cluster() string { return scheduledName.FindStringSubmatch(s.Name)[1] }

// OpenTarget opens a directory, or a bucket given as s3://BUCKET/PREFIX?endpoint=URL&region=NAME. It returns INVALID
// for an empty place and for any other URL.
func OpenTarget(place string) (Target, error) {
	switch {
	case strings.HasPrefix(place, s3Scheme):
		return openBucket(place, Keys{})
	case strings.Contains(place, "://"):
		return nil, model.Errorf(model.Invalid,
			"backups are written to a directory or to s3://BUCKET/PREFIX, not to %s", withoutSecrets(place))
	case place == "":
		return nil, model.Errorf(model.Invalid,
			"the backup destination is empty: give a directory, or s3://BUCKET/PREFIX")
	}
	return openDirectory(place)
}

const (
	nameTime   = "20060102T150405Z"
	nameSuffix = ".backup"
)

// clusterPrefix returns the beginning of the names of a cluster's scheduled backups.
func clusterPrefix(cluster string) string { return "muster-" + cluster + "-" }

// NameAt returns the name of a scheduled backup, such as muster-CLUSTER-20060102T150405Z-EPOCH.backup. The time is in
// UTC.
func NameAt(cluster, epoch string, at time.Time) string {
	return clusterPrefix(cluster) + at.UTC().Format(nameTime) + "-" + epoch + nameSuffix
}

var scheduledName = regexp.MustCompile(`^muster-([0-9a-f]+)-(\d{8}T\d{6}Z)(?:-([0-9a-f]+))?\.backup$`)

// List returns the scheduled backups of a cluster, newest first. An empty cluster selects the backups of all clusters.
func List(ctx context.Context, t Target, cluster string) ([]Stored, error) {
	prefix := "muster-"
	if cluster != "" {
		prefix = clusterPrefix(cluster)
	}
	all, err := t.Names(ctx, prefix)
	if err != nil {
		return nil, err
	}
	ours := []Stored{}
	for _, s := range all {
		m := scheduledName.FindStringSubmatch(s.Name)
		if m == nil || cluster != "" && m[1] != cluster {
			continue
		}
		s.Epoch = m[3]
		if s.At, err = time.Parse(nameTime, m[2]); err == nil {
			ours = append(ours, s)
		}
	}
	slices.SortFunc(ours, func(a, b Stored) int { return cmp.Or(b.At.Compare(a.At), strings.Compare(a.Name, b.Name)) })
	return ours, nil
}
