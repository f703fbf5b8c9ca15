package firstboot

import (
	"encoding/base64"
	"io"
	"mime"
	"mime/multipart"
	"net/mail"
	"strings"

	"go.yaml.in/yaml/v3"
)

// cloudLogins has the settings of user data that decide who may log in as root.
type cloudLogins struct {
	DisableRoot     bool     `yaml:"disable_root"`
	AllowLaunchKeys bool     `yaml:"allow_public_ssh_keys"`
	Keys            []string `yaml:"ssh_authorized_keys"`
}

// readLogins reads a cloud-config, or those in a MIME archive. It skips what it cannot parse, which cloud-init reports.
func readLogins(userData string) cloudLogins {
	logins := cloudLogins{AllowLaunchKeys: true}
	var keys []string
	for _, part := range splitParts(userData) {
		if strings.HasPrefix(part, "#!") {
			continue
		}
		logins.Keys = nil
		_ = yaml.Unmarshal([]byte(part), &logins)
		keys = append(keys, logins.Keys...)
	}
	logins.Keys = keys
	return logins
}

// splitParts returns the decoded parts of a MIME archive, or any other text as one part.
func splitParts(userData string) (parts []string) {
	message, err := mail.ReadMessage(strings.NewReader(userData))
	if err != nil {
		return []string{userData}
	}
	_, parameters, _ := mime.ParseMediaType(message.Header.Get("Content-Type"))
	if parameters["boundary"] == "" {
		return []string{userData}
	}
	archive := multipart.NewReader(message.Body, parameters["boundary"])
	for {
		part, err := archive.NextPart()
		if err != nil {
			return parts
		}
		var body io.Reader = part
		if strings.EqualFold(part.Header.Get("Content-Transfer-Encoding"), "base64") {
			body = base64.NewDecoder(base64.StdEncoding, part)
		}
		text, _ := io.ReadAll(body)
		parts = append(parts, string(text))
	}
}
