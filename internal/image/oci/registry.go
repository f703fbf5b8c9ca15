package oci

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"github.com/muster-cloud/muster/internal/image/imageref"
	"github.com/muster-cloud/muster/internal/net/loopback"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/internal/text/textfile"
	"github.com/muster-cloud/muster/model"
)

// answerTime limits connecting to a registry, and waiting for its answer.
const answerTime = 30 * time.Second

const manifestTypes = "application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json, " +
	"application/vnd.docker.distribution.manifest.list.v2+json, application/vnd.docker.distribution.manifest.v2+json"

// Repository is a connection to a repository of a registry. Its methods are safe for concurrent use.
type Repository struct {
	ref    imageref.Ref
	login  model.RegistryLogin
	base   string // URL of the registry
	client *http.Client
	conns  *http.Transport
	limit  *rateLimit
}

// Open authenticates at the registry of a reference, which has to name one. The zero login is anonymous. Plain HTTP is
// used only for loopback addresses and with login.PlainHTTP.
func Open(ctx context.Context, ref imageref.Ref, login model.RegistryLogin) (*Repository, error) {
	return Options{}.connect(ctx, ref, login)
}

func (o Options) connect(ctx context.Context, ref imageref.Ref, login model.RegistryLogin) (*Repository, error) {
	r := &Repository{ref: ref, login: login, limit: &rateLimit{host: ref.Registry, waiting: o.Waiting}}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	authority, _ := textfile.Decode([]byte(login.CA)) // what is not text has no certificate
	if login.CA != "" && !roots.AppendCertsFromPEM(authority) {
		return nil, model.InvalidField("ca", "it has no certificate in PEM form, which begins with BEGIN CERTIFICATE")
	}
	r.conns = &http.Transport{
		Proxy:                 http.ProxyFromEnvironment,
		DialContext:           (&net.Dialer{Timeout: answerTime}).DialContext,
		TLSClientConfig:       &tls.Config{RootCAs: roots},
		TLSHandshakeTimeout:   answerTime,
		ResponseHeaderTimeout: answerTime,
		DisableCompression:    true,
		MaxIdleConnsPerHost:   8,
	}
	if err := r.retry(ctx, func() error { return r.explain(ctx, r.authenticate(ctx)) }); err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

// retry makes up to three attempts while a registry fails in a way that usually passes. A registry that is down or
// silent is reported at once.
func (r *Repository) retry(ctx context.Context, attempt func() error) error {
	for pause := 300 * time.Millisecond; ; pause *= 4 {
		err := r.limit.runAttempt(ctx, attempt)
		if model.CodeOf(err) != model.Unavailable || !passing.MatchString(err.Error()) || pause > 2*time.Second {
			return err
		}
		if !delay.Sleep(ctx, pause) {
			return err
		}
	}
}

var passing = regexp.MustCompile(`HTTP status|limits the rate|EOF|connection reset|broken pipe`)

func (r *Repository) authenticate(ctx context.Context) error {
	var options []name.Option
	if r.login.PlainHTTP || isLoopback(r.ref.Registry) {
		options = append(options, name.Insecure)
	}
	registry, err := name.NewRegistry(r.ref.Registry, options...)
	if err != nil {
		return model.InvalidField("reference", "%v", err)
	}
	who := authn.Anonymous
	if l := r.login; l.Username != "" || l.IdentityToken != "" {
		secret := authn.AuthConfig{Username: l.Username, Password: l.Password, IdentityToken: l.IdentityToken}
		who = authn.FromConfig(secret)
	}
	var scopes []string
	if r.ref.Repository != "" {
		scopes = []string{"repository:" + r.ref.Path() + ":pull"}
	}
	guarded := &guard{
		next:      r.conns,
		registry:  r.ref.Registry,
		plainHTTP: r.login.PlainHTTP,
		limit:     r.limit,
	}
	authenticated, err := transport.NewWithContext(ctx, registry, who, guarded, scopes)
	if err == nil {
		r.client, r.base = &http.Client{Transport: authenticated}, "https://"+registry.RegistryStr()+"/v2/"
	}
	return err
}

// Close closes the idle connections.
func (r *Repository) Close() { r.conns.CloseIdleConnections() }

func isLoopback(host string) bool {
	if bare, _, err := net.SplitHostPort(host); err == nil {
		host = bare
	}
	return loopback.IsHost(strings.Trim(host, "[]"))
}

// Verify checks that a registry answers and accepts a login.
func Verify(ctx context.Context, login model.RegistryLogin) error {
	r, err := Open(ctx, imageref.Ref{Registry: login.Host}, login)
	if err != nil {
		return err
	}
	defer r.Close()
	if login.Username == "" && login.IdentityToken == "" {
		return nil
	}
	response, err := r.request(ctx, http.MethodGet, "", 0)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

// request returns a response with the status 200 or 206.
func (r *Repository) request(ctx context.Context, method, path string, offset int64) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, r.base+path, nil)
	if err != nil {
		return nil, model.InvalidField("reference", "%v", err)
	}
	if strings.Contains(path, "/manifests/") {
		request.Header.Set("Accept", manifestTypes)
	}
	if offset > 0 {
		request.Header.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	response, err := r.client.Do(request)
	if err != nil {
		return nil, r.explain(ctx, err)
	}
	if err := transport.CheckError(response, http.StatusOK, http.StatusPartialContent); err != nil {
		_ = response.Body.Close()
		return nil, r.explain(ctx, err)
	}
	return response, nil
}

func (r *Repository) document(ctx context.Context, kind, id string) (data []byte, err error) {
	err = r.retry(ctx, func() error {
		data, err = r.documentOnce(ctx, kind, id)
		return err
	})
	return data, err
}

func (r *Repository) documentOnce(ctx context.Context, kind, id string) ([]byte, error) {
	limited, cancel := context.WithTimeout(ctx, 2*answerTime)
	defer cancel()
	response, err := r.request(limited, http.MethodGet, r.ref.Path()+"/"+kind+"/"+id, 0)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	data, err := readDocument(response.Body)
	return data, r.explain(ctx, err)
}

// headManifest returns the digest that the registry announces for the reference, or "" if it announces none.
func (r *Repository) headManifest(ctx context.Context) (digest string, err error) {
	err = r.limit.runAttempt(ctx, func() error {
		response, err := r.request(ctx, http.MethodHead, r.ref.Path()+"/manifests/"+cmp.Or(r.ref.Digest, r.ref.Tag), 0)
		if err != nil {
			return err
		}
		digest = cmp.Or(r.ref.Digest, response.Header.Get("Docker-Content-Digest"))
		return response.Body.Close()
	})
	if err != nil || model.CheckDigest("digest", digest) != nil {
		return "", err
	}
	return digest, nil
}

// PeekDigest returns the digest of the reference without a request that counts as a pull. It returns "" if only Image
// can tell the digest or explain a refusal, and an error if Image would fail in the same way.
func (r *Repository) PeekDigest(ctx context.Context) (string, error) {
	digest, err := r.headManifest(ctx)
	if model.CodeOf(err) == model.Unavailable && !passing.MatchString(err.Error()) {
		return "", err
	}
	return digest, nil
}

// Digest returns the digest that the tag has now. Docker Hub does not count that as a pull.
func (r *Repository) Digest(ctx context.Context) (string, error) {
	if digest, err := r.headManifest(ctx); digest != "" || err != nil {
		return digest, err
	}
	data, err := r.document(ctx, "manifests", r.ref.Tag)
	return digestOf(data), err
}

// Image returns the image of the reference, for those of the architectures that it has. It is valid until Close.
func (r *Repository) Image(ctx context.Context, architectures []string) (*Image, error) {
	root, err := r.document(ctx, "manifests", cmp.Or(r.ref.Digest, r.ref.Tag))
	if model.CodeOf(err) == model.NotFound {
		return nil, r.unknown(ctx)
	}
	if err != nil {
		return nil, err
	}
	resolve := &resolver{name: r.ref.String(), read: r.document, architectures: architectures}
	if r.ref.Digest != "" && digestOf(root) != r.ref.Digest {
		return nil, resolve.invalid("is damaged: the registry sent a manifest with the digest %s", digestOf(root))
	}
	img, err := resolve.resolve(ctx, root)
	if err != nil {
		return nil, err
	}
	img.Open = r.openBlob
	return img, nil
}

func (r *Repository) openBlob(ctx context.Context, b Blob, offset int64) (io.ReadCloser, int64, error) {
	var response *http.Response
	err := r.limit.runAttempt(ctx, func() (err error) {
		response, err = r.request(ctx, http.MethodGet, r.ref.Path()+"/blobs/"+b.Digest, offset)
		return err
	})
	if err != nil {
		return nil, 0, err
	}
	if response.StatusCode != http.StatusPartialContent {
		offset = 0
	}
	return response.Body, offset, nil
}
