package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/muster-cloud/muster/model"
)

const (
	s3Scheme = "s3://"
	maxPuts  = 8 // at a time; restic's files have about 16 MiB
)

// ErrRefused is wrapped by the errors for wrong credentials, missing permissions and limits of the provider, which a
// retry does not change.
var ErrRefused = errors.New("refuses access")

// bucket is a Target in a bucket of S3 or of an S3-compatible server.
type bucket struct {
	client   *minio.Client
	name     string
	prefix   string        // empty, or ends with a slash
	place    string        // the configured URL without secrets and parameters
	settings string        // the parameters of that URL, which are no secrets
	given    bool          // the keys are not those of the environment
	puts     chan struct{} // has an element for each file that Put holds in memory

	droppedPath string // of the endpoint, which the client cannot use
}

// Keys are the credentials for a bucket.
type Keys struct{ ID, Secret string }

// OpenBucket opens a bucket as OpenRepositories does, but with keys in place of those of the environment.
func OpenBucket(place string, keys Keys) (Repositories, error) {
	if !strings.HasPrefix(place, s3Scheme) || keys.ID == "" || keys.Secret == "" {
		return nil, model.Errorf(model.Invalid, "credentials need s3://BUCKET/PREFIX, an access key and its secret")
	}
	target, err := openBucket(place, keys)
	if err != nil {
		return nil, err
	}
	return target.(Repositories), nil
}

// openBucket opens s3://BUCKET/PREFIX?endpoint=URL&region=NAME. The endpoint defaults to AWS_ENDPOINT_URL_S3,
// AWS_ENDPOINT_URL or Amazon's server, and the region to AWS_REGION or AWS_DEFAULT_REGION. With
// credentials=instance-role, the keys come from the metadata service.
func openBucket(place string, given Keys) (Target, error) {
	at, err := url.Parse(place)
	if err != nil || at.Host == "" {
		return nil, model.Errorf(model.Invalid, "%s names no bucket: give s3://BUCKET/PREFIX", withoutSecrets(place))
	}
	if at.User != nil {
		return nil, model.Errorf(model.Invalid, "%s has a secret in it, which process lists show: "+
			"give the keys as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", withoutSecrets(place))
	}
	settings := at.Query()
	for name := range settings {
		if name != "endpoint" && name != "region" && name != "credentials" {
			return nil, model.Errorf(model.Invalid,
				"%s has the unknown setting %q: the settings are endpoint, region and credentials",
				withoutSecrets(place), name)
		}
	}
	endpoint := cmp.Or(settings.Get("endpoint"), os.Getenv("AWS_ENDPOINT_URL_S3"),
		os.Getenv("AWS_ENDPOINT_URL"), "https://s3.amazonaws.com")
	server, err := url.Parse(endpoint)
	if err != nil || server.Host == "" || server.User != nil || server.Scheme != "http" && server.Scheme != "https" {
		return nil, model.Errorf(model.Invalid,
			"the endpoint %s is not a URL such as https://s3.example:9000", withoutSecrets(endpoint))
	}
	region := cmp.Or(settings.Get("region"), os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"))
	if region == "" && !strings.HasSuffix(server.Hostname(), ".amazonaws.com") {
		region = "us-east-1" // the default region of S3-compatible servers
	}
	keys, err := chooseCredentials(settings.Get("credentials"))
	if err != nil {
		return nil, err
	}
	if given != (Keys{}) {
		keys = credentials.NewStaticV4(given.ID, given.Secret, "")
	}
	client, err := minio.New(server.Host,
		&minio.Options{Creds: keys, Secure: server.Scheme == "https", Region: region, MaxRetries: 3})
	if err != nil {
		return nil, model.Errorf(model.Invalid, "the endpoint %s cannot be used: %w", server.Host, err)
	}
	b := &bucket{client: client, name: at.Host, place: withoutSecrets(place), puts: make(chan struct{}, maxPuts)}
	b.settings = at.RawQuery
	b.given = given != Keys{}
	b.droppedPath = strings.TrimRight(server.Path, "/")
	if dir := strings.Trim(path.Clean(at.Path), "/."); dir != "" {
		b.prefix = dir + "/"
	}
	return b, nil
}

// CheckNew returns INVALID if an opened destination must not be chosen for new backups. Requests ignore the path of an
// endpoint, so the backups would not be where the URL says. A destination that is already in use still opens.
func CheckNew(destination fmt.Stringer) error {
	b, isBucket := destination.(*bucket)
	if !isBucket || b.droppedPath == "" {
		return nil
	}
	return model.Errorf(model.Invalid, "the endpoint has the path %q, which muster cannot use: give only %s, "+
		"and put the bucket and its folder into s3://BUCKET/PREFIX", b.droppedPath, b.client.EndpointURL())
}

// Locate returns the path or URL by which commands find a backup in a target.
func Locate(target Target, name string) string {
	location := strings.TrimSuffix(target.String(), "/") + "/" + name
	if b, isBucket := target.(*bucket); isBucket {
		return strings.TrimSuffix(location+"?"+b.settings, "?")
	}
	if absolute, err := filepath.Abs(location); err == nil {
		return absolute
	}
	return location
}

// Split splits the s3:// URL of a backup into the URL of its target and the name of the backup. Both are empty for any
// other text.
func Split(backup string) (target, name string) {
	at, err := url.Parse(backup)
	if err != nil || !strings.HasPrefix(backup, s3Scheme) {
		return "", ""
	}
	name = path.Base(at.Path)
	at.Path = path.Dir(at.Path)
	return at.String(), name
}

// withoutSecrets removes the user, the password and the parameters from a URL.
func withoutSecrets(place string) string {
	scheme, rest, ok := strings.Cut(place, "://")
	if !ok {
		return place
	}
	host, _, _ := strings.Cut(rest, "/")
	if end := strings.LastIndex(host, "@"); end >= 0 {
		rest = rest[end+1:]
	}
	rest, _, _ = strings.Cut(rest, "?")
	return scheme + "://" + rest
}

func (b *bucket) String() string { return b.place }

func (b *bucket) Names(ctx context.Context, prefix string) ([]Stored, error) {
	return b.listObjects(ctx, minio.ListObjectsOptions{Prefix: b.prefix + prefix})
}

// listFiles returns the files at any depth below a folder.
func (b *bucket) listFiles(ctx context.Context, dir string) ([]Stored, error) {
	all, err := b.listObjects(ctx, minio.ListObjectsOptions{Prefix: b.prefix + dir + "/", Recursive: true})
	return slices.DeleteFunc(all, func(o Stored) bool { return strings.HasSuffix(o.Name, "/") }), err
}

// listObjects returns objects under their paths within the destination.
func (b *bucket) listObjects(ctx context.Context, which minio.ListObjectsOptions) ([]Stored, error) {
	if err := b.signs(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // ends the listing
	var found []Stored
	for o := range b.client.ListObjects(ctx, b.name, which) {
		if o.Err != nil {
			return nil, b.failed(o.Err, "s3:ListBucket")
		}
		found = append(found, Stored{Name: strings.TrimPrefix(o.Key, b.prefix), Size: o.Size})
	}
	return found, nil
}

// signs returns an error if there are no credentials to sign requests with. S3 would only answer "access denied".
func (b *bucket) signs() error {
	keys, err := b.client.GetCreds()
	if err != nil {
		return model.Errorf(model.Unavailable, "the credentials for %s cannot be read: %w", b.place, err)
	}
	if keys.AccessKeyID == "" || keys.SecretAccessKey == "" {
		return model.Errorf(model.Unavailable,
			"there are no credentials for %s: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or "+
				"AWS_SHARED_CREDENTIALS_FILE and AWS_PROFILE, or add credentials=instance-role to the URL", b.place)
	}
	return nil
}

func (b *bucket) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	return b.Get(ctx, name)
}

func (b *bucket) Remove(ctx context.Context, name string) error {
	err := b.client.RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{})
	isGone := minio.ToErrorResponse(err).Code == minio.NoSuchKey // Google's answer; Amazon reports success
	if err != nil && !isGone {
		return b.failed(err, "s3:DeleteObject")
	}
	return nil
}

// abandoned is the age at which an incomplete upload is considered to be left by a killed server.
const abandoned = 24 * time.Hour

// CleanUp removes the parts of abandoned uploads. They don't appear in listings, but are billed as storage.
func (b *bucket) CleanUp(ctx context.Context, prefix string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for u := range b.client.ListIncompleteUploads(ctx, b.name, b.prefix+prefix, true) {
		if u.Err != nil {
			return b.failed(u.Err, "s3:ListBucketMultipartUploads")
		}
		if time.Since(u.Initiated) < abandoned {
			continue
		}
		if err := b.client.RemoveIncompleteUpload(ctx, b.name, u.Key); err != nil {
			return b.failed(err, "s3:AbortMultipartUpload")
		}
	}
	return nil
}

// failed converts an error of the S3 client to a *model.Error that states the next step. The request needed
// the given permission.
func (b *bucket) failed(err error, permission string) error {
	if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
		return model.Errorf(model.NotFound, "%s has no backup of that name: see muster backup list", b.place)
	}
	return fault{b.explainFailure(err, permission)}
}

func (b *bucket) explainFailure(err error, permission string) error {
	answer := minio.ToErrorResponse(err)
	if permission == "s3:PutObject" && isFull(answer) { // a quota may also be one of downloads
		return model.Errorf(model.Unavailable, "%s is full (%w): raise its quota, or keep fewer backups",
			b.place, fullBucket{model.Printable(cmp.Or(answer.Message, answer.Code), model.MaxNameBytes*2)})
	}
	if advice := adviseOnRegion(answer); advice != "" {
		return model.Errorf(model.Unavailable, "%s is in another region (%s): %s", b.place, quoteAnswer(answer), advice)
	}
	switch answer.Code {
	case minio.NoSuchBucket:
		return model.Errorf(model.Unavailable,
			"there is no bucket %s at %s: create it, or correct the name or the endpoint",
			b.name, b.client.EndpointURL().Host)
	case "AccessDenied":
		return model.Errorf(model.Unavailable,
			"%s %w (%s): check the limits of your account, and that the key or role is valid and has the permission %s",
			b.place, ErrRefused, quoteAnswer(answer), permission)
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "ExpiredToken", "InvalidToken":
		if b.given {
			return model.Errorf(model.Unavailable, "%s %w (%s): correct the access key and its secret",
				b.place, ErrRefused, quoteAnswer(answer))
		}
		return model.Errorf(model.Unavailable,
			"%s %w (%s): correct AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN",
			b.place, ErrRefused, quoteAnswer(answer))
	}
	return model.Errorf(model.Unavailable, "%s cannot be used: %w", b.place, err)
}
