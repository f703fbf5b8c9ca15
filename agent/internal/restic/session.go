package restic

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/backup/snapshot"
	"github.com/muster-cloud/muster/internal/sys/delay"
)

// Transport sends requests of restic's REST protocol to the server. *client.Client implements it.
type Transport interface {
	// RepositoryRequest sends a request whose path begins with the name of a volume. It returns any response.
	RepositoryRequest(job string, request *http.Request) (*http.Response, error)
}

// patience is the time for which requests may fail before restic is ended. It outlasts a restart of the server.
const patience = 20 * time.Second

// Session runs restic for one job. Its methods must not be called concurrently.
type Session struct {
	transport Transport
	job, key  string
	url       string // of the forwarder, with a secret that keeps other users of the host out
	cache     *cache
	server    *http.Server
	serving   sync.WaitGroup
	// littered has the volumes whose repositories may have unused data.
	littered map[string]bool
	// pruned has the volumes in whose repositories new files may have the data of older snapshots.
	pruned map[string]bool

	mu      sync.Mutex
	added   map[string]*additions   // by volume
	failure error                   // of the last request; nil if it succeeded
	since   time.Time               // of the first failure in a row
	abort   context.CancelCauseFunc // ends the restic that runs; nil: none does
	// unsent is the file of the last snapshot that restic has made. Backup decides whether it reaches the place.
	unsent []byte
}

// Open starts a session with the key of the repositories. The caller closes it.
func Open(transport Transport, stateDir, job, key string) (*Session, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("listen for restic: %w", err)
	}
	cache, err := openCache(stateDir)
	if err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	secret := "/" + rand.Text()
	s := &Session{
		transport: transport,
		job:       job,
		key:       key,
		cache:     cache,
		littered:  map[string]bool{},
		pruned:    map[string]bool{},
		added:     map[string]*additions{},
	}
	s.url = "http://" + listener.Addr().String() + secret
	s.server = &http.Server{Handler: http.StripPrefix(secret+"/", s), ReadHeaderTimeout: time.Minute}
	s.serving.Go(func() { _ = s.server.Serve(listener) })
	return s, nil
}

// Opener opens sessions over a transport.
type Opener struct {
	Transport Transport
	StateDir  string // of the agent, for the cache
}

var _ snapshot.Opener = Opener{}

// OpenRepositories is Open.
func (o Opener) OpenRepositories(job, key string) (snapshot.Session, error) {
	s, err := Open(o.Transport, o.StateDir, job, key)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// Close ends the session.
func (s *Session) Close() {
	_ = s.server.Close()
	s.serving.Wait()
	s.cache.close()
}

// ServeHTTP forwards a request of restic. It ends restic when retries are useless, which restic would try for minutes.
func (s *Session) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	kind := path.Base(path.Dir(r.URL.Path))
	if r.Method == http.MethodPost && kind == "snapshots" {
		s.withholdSnapshot(w, r)
		return
	}
	done := s.noteAddition(r.Method, r.URL.Path)
	response, err := s.send(r)
	done(err)
	if kind == "locks" && isFull(err) {
		return // restic frees no space without a lock, and the server keeps other jobs out anyway
	}
	s.mu.Lock()
	if err != nil && r.Context().Err() == nil {
		if s.failure == nil {
			s.since = time.Now()
		}
		_, final := errors.AsType[refusal](err)
		if s.failure = err; s.abort != nil && (final || time.Since(s.since) > patience) {
			s.abort(err)
		}
	} else if err == nil {
		s.failure = nil
	}
	s.mu.Unlock()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	defer response.Body.Close()
	for _, name := range []string{"Content-Type", "Content-Length", "Content-Range"} {
		w.Header()[name] = response.Header[name]
	}
	w.WriteHeader(response.StatusCode)
	_, _ = io.Copy(w, response.Body) // restic notices a short response
}

func (s *Session) withholdSnapshot(w http.ResponseWriter, r *http.Request) {
	content, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unsent = content
}

// sendSnapshot stores the withheld snapshot at the place, from which moment a restore can choose it.
func (s *Session) sendSnapshot(ctx context.Context, volume, id string) error {
	s.mu.Lock()
	content := s.unsent
	s.mu.Unlock()
	checksum := checksumOf(content)
	if id == "" || !strings.HasPrefix(checksum, id) {
		return errors.New("restic has not named the snapshot that it made")
	}
	name := path.Join(volume, "snapshots", checksum)
	done := s.noteAddition(http.MethodPost, name)
	_, err := s.askWith(ctx, http.MethodPost, content, name)
	done(err)
	return err
}

// refusal is a failure that a retry does not change.
type refusal struct {
	error
	status int
}

// send returns a response that has succeeded or found nothing, or else the server's reason.
func (s *Session) send(r *http.Request) (*http.Response, error) {
	response, err := s.transport.RepositoryRequest(s.job, r)
	if err != nil {
		return nil, err
	}
	status := response.StatusCode
	if status < 300 || status == http.StatusNotFound || status == http.StatusRequestedRangeNotSatisfiable {
		return response, nil
	}
	defer response.Body.Close()
	err = errors.New("the server has answered " + response.Status)
	var body struct{ Errors []struct{ Message string } }
	if json.NewDecoder(io.LimitReader(response.Body, 64<<10)).Decode(&body) == nil && len(body.Errors) > 0 {
		err = errors.New(body.Errors[0].Message)
	}
	if status < 500 && status != http.StatusTooManyRequests || status == http.StatusInsufficientStorage {
		err = refusal{err, status}
	}
	return nil, err
}

// ask sends a request without a body, with retries, and returns the response's body; nil if nothing was found.
func (s *Session) ask(ctx context.Context, method string, parts ...string) ([]byte, error) {
	return s.askWith(ctx, method, nil, parts...)
}

// askWith is ask with a body.
func (s *Session) askWith(ctx context.Context, method string, body []byte, parts ...string) ([]byte, error) {
	for began := time.Now(); ; {
		request, err := http.NewRequestWithContext(ctx, method, strings.Join(parts, "/"), bytes.NewReader(body))
		if err != nil {
			return nil, err
		}
		response, err := s.send(request)
		if err == nil {
			defer response.Body.Close()
			if response.StatusCode == http.StatusNotFound {
				return nil, nil
			}
			return readAnswer(ctx, response.Body, request.URL.Path)
		}
		if _, final := errors.AsType[refusal](err); final || time.Since(began) > patience {
			return nil, err
		}
		if !delay.Sleep(ctx, time.Second) {
			return nil, context.Cause(ctx)
		}
	}
}

// readAnswer reads the body of a response. The server breaks it off at a bad sector, which looks like a lost connection,
// so only a person can decide to give the file up.
func readAnswer(ctx context.Context, body io.Reader, name string) ([]byte, error) {
	content, err := io.ReadAll(body)
	isListing := strings.HasSuffix(name, "/")
	if err == nil || ctx.Err() != nil || isListing {
		return content, err
	}
	if dir, file := path.Split(name); path.Base(dir) == "data" && file != "config" {
		name = fmt.Sprintf("%s%.2s/%[2]s", dir, file) // as the place stores it
	}
	return nil, fmt.Errorf("the file %s cannot be read at the destination (%w): check its disk. "+
		"If it stays unreadable, move it out of the repository, and back up again", name, err)
}
