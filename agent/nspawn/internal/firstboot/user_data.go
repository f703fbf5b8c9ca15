package firstboot

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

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
	DisableRoot     bool
	AllowLaunchKeys bool
	Keys            []string
	// IsUnreadable is set if a plain cloud-config can't be parsed. It may disable root, so root must get no key.
	IsUnreadable bool
}

// admitsRoot reports whether root gets the ssh keys of the launch.
func (l cloudLogins) admitsRoot() bool { return l.AllowLaunchKeys && !l.DisableRoot && !l.IsUnreadable }

// readLogins reads a cloud-config, or those in a MIME archive. A part in another format, such as a template, counts if
// it happens to be YAML.
func readLogins(userData string) cloudLogins {
	logins := cloudLogins{AllowLaunchKeys: true}
	for _, part := range configParts(userData) {
		var config struct {
			DisableRoot     yaml.Node `yaml:"disable_root"`
			AllowLaunchKeys yaml.Node `yaml:"allow_public_ssh_keys"`
			Keys            yaml.Node `yaml:"ssh_authorized_keys"`
		}
		if err := decodeConfig(part.text, &config); err != nil {
			logins.IsUnreadable = logins.IsUnreadable || part.isPlainConfig()
			continue
		}
		logins.DisableRoot = readSwitch(&config.DisableRoot, logins.DisableRoot)
		logins.AllowLaunchKeys = readSwitch(&config.AllowLaunchKeys, logins.AllowLaunchKeys)
		var keys []string
		_ = config.Keys.Decode(&keys) // cloud-init reports a value of another type
		logins.Keys = append(logins.Keys, keys...)
	}
	return logins
}

// decodeConfig reads a cloud-config as cloud-init's PyYAML does. That accepts more than YAML 1.2, such as the lone dash
// in [su, -, deploy], so this needs version 3 of the library. Of a repeated key, the last value counts.
func decodeConfig(text string, config any) error {
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(text), &document); err != nil || len(document.Content) == 0 {
		return err
	}
	top := document.Content[0]
	if top.Kind == yaml.MappingNode {
		dropRepeatedKeys(top)
	}
	return top.Decode(config)
}

// dropRepeatedKeys leaves the last value of each key in a mapping.
func dropRepeatedKeys(mapping *yaml.Node) {
	var pairs []*yaml.Node
	positions := map[string]int{}
	for pair := range slices.Chunk(mapping.Content, 2) {
		key := pair[0].Value
		if position, isRepeated := positions[key]; isRepeated {
			copy(pairs[position:], pair)
			continue
		}
		positions[key] = len(pairs)
		pairs = append(pairs, pair...)
	}
	mapping.Content = pairs
}

// readSwitch returns a boolean setting as cloud-init's translate_bool does, or its earlier value if it is absent.
func readSwitch(value *yaml.Node, earlier bool) bool {
	var word string
	if value.IsZero() || value.Decode(&word) != nil { // the {{ }} of a template looks like a mapping
		return earlier
	}
	return slices.Contains([]string{"true", "yes", "on", "1"}, strings.ToLower(strings.TrimSpace(word)))
}

// setsHostname also matches in a template, which is no YAML before cloud-init has filled it in.
var setsHostname = lazy.Regexp(`(?m)^(hostname|fqdn) *:`)

// readHostnames returns the full and the short host name that user data sets, as far as they can be read.
func readHostnames(userData string) (names []string, isGiven bool) {
	var config struct{ Hostname, FQDN string }
	for _, part := range configParts(userData) {
		_ = decodeConfig(part.text, &config)
		isGiven = isGiven || setsHostname().MatchString(part.text)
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
