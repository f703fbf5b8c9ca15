package server

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"path/filepath"
	"time"

	"github.com/muster-cloud/muster/internal/image/imageref"
	"github.com/muster-cloud/muster/internal/image/scrub"
	"github.com/muster-cloud/muster/internal/protocol/takeover"
	"github.com/muster-cloud/muster/internal/volume/upload"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/quorum"
	"github.com/muster-cloud/muster/server/internal/respond"
	"github.com/muster-cloud/muster/server/internal/transfer"
	"github.com/muster-cloud/muster/server/store/images"
)

// openStorage opens the images and uploads in the data directory.
func (s *Server) openStorage() error {
	archives, imagesErr := s.openImages()
	uploads, uploadsErr := s.openUploads()
	if err := errors.Join(imagesErr, uploadsErr); err != nil {
		return err
	}
	s.storage = transfer.NewStorage(s.options.DataDir, archives, uploads, s.log)
	return nil
}

func (s *Server) openImages() (*images.Store, error) {
	o := s.options
	if registry := o.defaultRegistry(); registry != "" {
		if ref, err := imageref.Parse(registry + "/a/b"); err != nil || ref.Registry == "" {
			return nil, model.InvalidField("default-registry",
				"%.100q is not a registry; use a host such as docker.io or mirror.example/library, or none", registry)
		}
	}
	return images.Open(images.Options{
		Dir:     filepath.Join(o.DataDir, transfer.ImagesDir),
		Limits:  o.Images,
		Reserve: o.ImageReserve,
		Cluster: architectures{s},
	})
}

func (s *Server) openUploads() (*upload.Store, error) {
	o := s.options
	return upload.Open(upload.Options{
		Dir: filepath.Join(o.DataDir, transfer.UploadsDir), Limit: o.MaxUpload, Reserve: o.ImageReserve,
	})
}

// newFiles returns the transfers of a term, still without the registry.
func (t *leaderTerm) newFiles() *transfer.Files {
	return &transfer.Files{
		Streams: &transfer.Streams{
			Log:        t.log,
			IsStopping: t.stopping.Load,
			MarkError:  t.transferError,
			WriteError: respond.ErrorStatus,
		},
		Storage:         t.storage,
		Lost:            &transfer.LostFiles{Folders: t.storage.Folders},
		DefaultRegistry: t.options.defaultRegistry(),
		EnsureSecret:    t.store.EnsureSecret,
		Needed:          t.neededFiles,
		Replicate:       t.members.ReplicateFiles,
		FetchMissing:    t.fetchMissingFiles,
	}
}

// filesEvery returns the interval at which files are compared with their digests, the database and other servers.
func (s *Server) filesEvery() time.Duration {
	return cmp.Or(s.options.Several.filesEvery, quorum.DefaultMirrorEvery)
}

// neededFiles returns the images and uploads that the database uses, or nil unless this server leads.
func (s *Server) neededFiles() scrub.Needs {
	t := s.leading()
	if t == nil || t.registry.Ready() != nil {
		return nil
	}
	digests, checksums := t.registry.Catalog.FilesInUse()
	return scrub.Needs{transfer.ImagesDir: digests, transfer.UploadsDir: checksums}
}

// fetchMissingFiles returns when this server has all needed files of which another has an intact copy.
func (t *leaderTerm) fetchMissingFiles(ctx context.Context) {
	if g := t.membership.Group(); g != nil {
		t.members.AwaitFiles(ctx)
		g.Repair(ctx, t.neededFiles())
	}
}

// architectures asks the registry of the present term.
type architectures struct{ s *Server }

// Architectures returns those of the cluster's nodes.
func (a architectures) Architectures() []string {
	return a.s.current.Load().registry.Catalog.Architectures()
}

// transferError lets a client tell from the error of a transfer whether the next leader may accept it.
func (t *leaderTerm) transferError(e *model.Error) *model.Error {
	switch leads := t.leading() == t; {
	case t.membership.Group() == nil:
	case !leads && e.Code == model.Internal:
		return model.Errorf(model.Unavailable, "this server is no longer the leader: try again")
	case leads && e.Code == model.Unavailable:
		marked := *e
		marked.Details = map[string]any{takeover.ByLeaderDetail: true}
		maps.Copy(marked.Details, e.Details)
		return &marked
	}
	return e
}
