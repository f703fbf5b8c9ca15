package model

import (
	"time"

	"github.com/muster-cloud/muster/internal/image/imageref"
)

// CheckImageName accepts the name of an image, and a reference to an image in a registry.
func CheckImageName(field, s string) error {
	if CheckName(field, s) == nil {
		return nil
	}
	if err := checkNoSecret(field, s); err != nil {
		return err
	}
	if _, err := imageref.Parse(s); err != nil {
		return InvalidField(field, "%v", err)
	}
	return nil
}

// PullImageInput names an image to pull from its registry.
type PullImageInput struct {
	Reference string `json:"reference"`
	Name      string `json:"name,omitempty"` // empty: the reference
	// ID names an earlier ImagePull, to continue waiting for it. If the server does not know it, it pulls again.
	ID string `json:"id,omitempty"`
	// Wait is the maximum time to wait for the end of the pull.
	Wait *time.Duration `json:"wait,omitempty"`
}

// MaxPullWait is the maximum and the default of PullImageInput.Wait.
const MaxPullWait = 5 * time.Second

// Validate refuses invalid input.
func (in *PullImageInput) Validate() error {
	if err := checkNoSecret("reference", in.Reference); err != nil {
		return err
	}
	if _, err := imageref.Parse(in.Reference); err != nil {
		return InvalidField("reference", "%v", err)
	}
	if err := checkBetween("wait", valueOr(in.Wait, 0), 0, MaxPullWait); err != nil || in.Name == "" {
		return err
	}
	return CheckName("name", in.Name)
}

// ImagePull is the progress of a pull.
type ImagePull struct {
	ID        string `json:"id"`
	Reference string `json:"reference"` // with its registry
	// Bytes of Total have arrived. Both leave out the layers that the server already has.
	Bytes int64 `json:"bytes"`
	Total int64 `json:"total"`
	// Problem is the error after which the server retries; empty: none.
	Problem string `json:"problem"`
	Image   *Image `json:"image"` // nil until the pull is complete
}

// ImageTag is the present state of the tag from which an image was pulled.
type ImageTag struct {
	Digest  string `json:"digest"`  // empty: unknown
	Problem string `json:"problem"` // why the digest is unknown
}

// RegistryLogin has the settings for an OCI registry. It is stored outside of the change log.
type RegistryLogin struct {
	Host     string `gorm:"column:host;primaryKey" json:"host"`
	Username string `gorm:"column:username" json:"username"`
	Password string `gorm:"column:password" json:"password,omitempty"`
	// IdentityToken is a refresh token of OAuth 2, which some registries give out instead of a password.
	IdentityToken string `gorm:"column:identity_token" json:"identityToken,omitempty"`
	CA            string `gorm:"column:ca" json:"ca,omitempty"` // PEM; trusted in addition to the system's
	PlainHTTP     bool   `gorm:"column:plain_http" json:"plainHttp"`
}

// TableName returns the name of the database table.
func (RegistryLogin) TableName() string { return "registry_logins" }

// HasCA reports whether the registry has its own certificate authority.
func (l *RegistryLogin) HasCA() bool { return l.CA != "" }

// maxLoginBytes limits passwords, tokens and certificates.
const maxLoginBytes = 64 << 10

// Validate refuses invalid settings, and gives the host its usual form.
func (l *RegistryLogin) Validate() error {
	host, err := imageref.Host(l.Host)
	switch {
	case err != nil:
		return InvalidField("host", "%v", err)
	case len(l.Password) > maxLoginBytes || len(l.IdentityToken) > maxLoginBytes || len(l.CA) > maxLoginBytes:
		return InvalidField("password", "a password, token or CA may have at most %d bytes", maxLoginBytes)
	case l.Username != "" && l.Password == "" && l.IdentityToken == "":
		return InvalidField("password", "it is empty; give the password or access token of the user")
	case l.Username == "" && l.Password != "":
		return InvalidField("username", "it is empty; give the user whose password this is")
	}
	l.Host = host
	return CheckText("username", l.Username, imageref.MaxBytes)
}

// PlanImage says where a plan gets the image of a deployment.
type PlanImage string

// The sources of a plan's image. To inspect an image is to read its configuration from its registry, and store nothing.
const (
	PullMissing    PlanImage = "PULL_MISSING"
	InspectMissing PlanImage = "INSPECT_MISSING"
	InspectAlways  PlanImage = "INSPECT_ALWAYS"
)
