package catalog

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/image/imageref"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
)

const (
	maxPulls = 8           // at the same time
	pullKept = time.Minute // how long the result of a pull can be fetched
)

// pulls has the pulls that run or have just ended. A restart of the server ends them; their files remain, so that the
// next pull resumes.
type pulls struct {
	queue chan func(context.Context)

	mu     sync.Mutex
	jobs   map[string]*pull     // by id
	failed []explain.FailedPull // oldest first
}

type pull struct {
	project string // of the DEPLOYER who began it, whose refusal must not reach others
	name    string
	done    chan struct{}

	// Guarded by pulls.mu.
	state    model.ImagePull
	revision int64
	err      error
	ended    time.Time
	fetched  bool // a caller has the result
}

// Run runs the pulls and the retention of images until ctx ends. Pulls continue when their callers leave.
func (r *Area) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	var expiry <-chan time.Time
	if r.Opts.KeepImages > 0 {
		expiry = time.Tick(expiryInterval)
	}
	for {
		select {
		case <-expiry:
			r.expireImages(ctx)
		case <-ctx.Done():
			return nil
		case job := <-r.Pulls.queue:
			running.Go(func() { job(ctx) })
		}
	}
}

func (r *Area) mayPull(ctx context.Context) error {
	if r.ImageSource == nil || r.Logins == nil {
		return model.Errorf(model.Invalid, "this server does not pull images: import the image")
	}
	return base.RequireAllNodes(ctx)
}

// PullImage starts to pull an image, or joins a pull of it that runs. It returns the progress when the pull has ended
// or in.Wait is over. Errors that concern the image or its registry have the detail "registry".
func (r *Area) PullImage(ctx context.Context, in model.PullImageInput) (*model.ImagePull, int64, error) {
	return r.pullImage(ctx, in, false)
}

// pullImage is PullImage. A caller that cannot keep the id gets the error of a pull that no caller has fetched.
func (r *Area) pullImage(
	ctx context.Context, in model.PullImageInput, noID bool,
) (*model.ImagePull, int64, error) {
	ref, name, err := r.checkPull(ctx, in)
	if err != nil {
		return nil, 0, err
	}
	job, err := r.joinPull(ctx, name, ref, in.ID, noID)
	if err != nil {
		return nil, 0, err
	}
	select {
	case <-job.done:
	case <-ctx.Done():
	case <-time.After(*cmp.Or(in.Wait, new(model.MaxPullWait))):
	}
	r.Pulls.mu.Lock()
	defer r.Pulls.mu.Unlock()
	if job.fetched = !job.ended.IsZero(); job.err != nil {
		return nil, 0, job.err
	}
	return new(job.state), cmp.Or(job.revision, r.View().Head().Revision), nil
}

// checkPull returns the reference of a valid pull, and the name that its image gets.
func (r *Area) checkPull(ctx context.Context, in model.PullImageInput) (ref imageref.Ref, name string, err error) {
	if err := cmp.Or(in.Validate(), r.mayPull(ctx)); err != nil {
		return ref, "", err
	}
	ref, _ = imageref.Parse(in.Reference) // validated
	if ref.Registry == "" && r.Opts.DefaultRegistry == "" {
		return ref, "", model.InvalidField("reference", "%s names no registry, and the server has no "+
			"--default-registry; put the registry before it, as in %s", ref, ref.In(imageref.DockerHub))
	}
	err = r.CheckDeployer(ctx, func(k base.Deployer, v View) error { return k.CheckPull(v, ref, in.Name) })
	return ref, cmp.Or(in.Name, state.PulledName(ref, r.Opts.DefaultRegistry)), err
}

func (r *Area) joinPull(ctx context.Context, name string, ref imageref.Ref, id string, noID bool) (*pull, error) {
	ref = ref.In(r.Opts.DefaultRegistry)
	r.Pulls.mu.Lock()
	defer r.Pulls.mu.Unlock()
	maps.DeleteFunc(r.Pulls.jobs, func(_ string, j *pull) bool {
		return !j.ended.IsZero() && time.Since(j.ended) > pullKept
	})
	running, project := 0, state.ScopeOf(ctx).Project()
	for _, j := range r.Pulls.jobs {
		wanted := j.ended.IsZero() || j.state.ID == id || noID && j.err != nil && !j.fetched
		if wanted && j.project == project && j.name == name && j.state.Reference == ref.String() {
			return j, nil
		}
		if j.ended.IsZero() {
			running++
		}
	}
	if running >= maxPulls {
		return nil, model.Errorf(model.Unavailable, "the server is pulling %d other images: try again", running)
	}
	job := &pull{project: project, name: name, done: make(chan struct{})}
	job.state = model.ImagePull{ID: rand.Text(), Reference: ref.String()}
	by := model.PrincipalOf(ctx)
	by.Action, by.Target = "pullImage", name
	r.Pulls.jobs[job.state.ID] = job
	r.Pulls.queue <- func(ctx context.Context) { r.runPull(model.WithPrincipal(ctx, by), job, ref) } // has room
	return job, nil
}

func (r *Area) runPull(ctx context.Context, job *pull, ref imageref.Ref) {
	defer close(job.done)
	var image *model.Image
	var revision int64
	order := base.PullOrder{Reference: ref.String(), Architectures: r.Architectures()}
	order.Progress = func(bytes, total int64, problem error) {
		r.Pulls.mu.Lock()
		defer r.Pulls.mu.Unlock()
		if problem != nil {
			job.state.Problem = problem.Error()
		} else if bytes != job.state.Bytes {
			job.state.Problem = ""
		}
		job.state.Bytes, job.state.Total = bytes, total
	}
	order.Keep = func(i model.Image) (err error) {
		i.Name, i.Source, i.OCI.Reference = job.name, ref.String(), ref.String()
		image, revision, err = r.PutImage(ctx, i)
		return err
	}
	var err error
	if order.Login, _, err = r.login(ctx, ref.Registry); err == nil {
		err = ofRegistry(r.ImageSource.Pull(ctx, order), ref.Registry)
	}
	if err != nil && ctx.Err() != nil {
		err = model.Errorf(model.Unavailable, "the server is stopping: retry in a moment")
	} else if err != nil {
		r.Logger.Warn("an image could not be pulled", "reference", ref.String(), "err", err)
	}
	r.Pulls.mu.Lock()
	defer r.Pulls.mu.Unlock()
	job.state.Image, job.revision, job.err, job.ended = image, revision, err, time.Now()
	if job.project == "" || model.CodeOf(err) != model.Forbidden { // a refused key is no problem of the cluster
		r.Pulls.record(job, r.Opts.Now())
	}
}

// ofRegistry marks an error as concerning a registry, and not the connection to this server.
func ofRegistry(err error, host string) error {
	known, ok := errors.AsType[*model.Error](err)
	if !ok {
		return err
	}
	marked := *known
	marked.Details = map[string]any{"registry": host}
	maps.Copy(marked.Details, known.Details)
	return &marked
}

// Architectures returns the architectures of the nodes that run instances, sorted; without any, that of the server.
func (r *Area) Architectures() []string {
	found := map[string]bool{}
	for n := range r.View().LiveNodes() {
		if a := n.Architecture(); a != "" && n.Role == model.Compute {
			found[a] = true
		}
	}
	if len(found) == 0 {
		return []string{runtime.GOARCH}
	}
	return slices.Sorted(maps.Keys(found))
}

const mostFailures = 20

// record stores the result of a pull. The caller holds p.mu.
func (p *pulls) record(job *pull, now time.Time) {
	p.failed = slices.DeleteFunc(p.failed, func(f explain.FailedPull) bool { return f.Name == job.name })
	if job.err != nil {
		p.failed = append(p.failed[max(len(p.failed)-mostFailures+1, 0):],
			explain.FailedPull{
				Name:      job.name,
				Reference: job.state.Reference,
				Reason:    base.AuditReason(job.err),
				At:        now,
			})
	}
}

// Failures returns the recent pulls that have failed, and whose image has not been imported since.
func (p *pulls) Failures(v View, now time.Time) []explain.FailedPull {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.failed), func(f explain.FailedPull) bool {
		image := v.Image(f.Name)
		hasArrivedSince := image != nil && image.ImportedAt.After(f.At)
		return now.Sub(f.At) > explain.PullFailureKept || hasArrivedSince
	})
}
