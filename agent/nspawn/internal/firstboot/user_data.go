package firstboot

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"io"
	"mime"
	"mime/multipart"
	"net/mail"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/internal/text/lazy"
)

// HasPendingUserData reports whether the next boot runs user data. That includes the boot after one that was ended before
// cloud-init had reached the commands.
func HasPendingUserData(root machine.Rootfs) bool {
	if root.Has(scriptFile) {
		return true
	}
	if userData, _ := root.Text(seedDir+"user-data", maxSeedBytes); userData == "" || !hasCloudInit(root) {
		return false
	}
	var seed struct {
		ID string `json:"instance-id"`
	}
	metaData, _ := root.Text(seedDir+"meta-data", maxSeedBytes)
	_ = json.Unmarshal([]byte(metaData), &seed) // without an id, it counts as pending
	return !root.Has("/var/lib/cloud/instances/" + seed.ID + "/sem/config_scripts_user")
}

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
	for _, part := range configParts(userData) {
		logins.Keys = nil
		_ = yaml.Unmarshal([]byte(part), &logins)
		keys = append(keys, logins.Keys...)
	}
	logins.Keys = keys
	return logins
}

// setsHostname also matches in a template, which is no YAML before cloud-init has filled it in.
var setsHostname = lazy.Regexp(`(?m)^(hostname|fqdn) *:`)

// readHostnames returns the full and the short host name that user data sets, as far as they can be read.
func readHostnames(userData string) (names []string, isGiven bool) {
	var config struct{ Hostname, FQDN string }
	for _, part := range configParts(userData) {
		_ = yaml.Unmarshal([]byte(part), &config)
		isGiven = isGiven || setsHostname().MatchString(part)
	}
	short, _, _ := strings.Cut(cmp.Or(config.Hostname, config.FQDN), ".")
	names = slices.Compact([]string{config.FQDN, config.Hostname, short})
	names = slices.DeleteFunc(names, func(name string) bool { return !machine.IsHostname(name) })
	return names, isGiven || len(names) > 0
}

// otherFormat matches the text formats of cloud-init besides a plain cloud-config.
var otherFormat = lazy.Regexp(
	`^(#!|#include|#part-handler|#cloud-boothook|#cloud-config-(archive|jsonp)|## *template: *jinja)|(?m:^mime-version:)`)

// isRecognised reports whether cloud-init would act on user data.
func isRecognised(userData string) bool {
	text := strings.ToLower(strings.TrimSpace(userData))
	if otherFormat().MatchString(text) {
		return true
	}
	var document yaml.Node
	if !strings.HasPrefix(text, "#cloud-config") || yaml.Unmarshal([]byte(userData), &document) != nil {
		return false
	}
	return len(document.Content) == 0 || document.Content[0].Kind == yaml.MappingNode || document.Content[0].Tag == "!!null"
}

// configParts returns the parts of user data that may be a cloud-config.
func configParts(userData string) []string {
	return slices.DeleteFunc(splitParts(userData), func(part string) bool { return strings.HasPrefix(part, "#!") })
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
