package firstboot

import (
	"encoding/json"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/internal/text/sshkeys"
)

// Before 26.1, cloud-init authorizes the public-keys of its meta-data and the ssh_authorized_keys of user data for root
// without their options. The script of installCheck restores them. Without that script, a key with options reaches
// cloud-init only as a setting of the default user.

// keysConfig overrides cloudConfig, because its name sorts later.
const keysConfig = "/etc/cloud/cloud.cfg.d/99_muster_keys.cfg"

// seedKeys writes the meta-data, and has cloud-init authorize keys for its default user. It writes JSON, which is YAML.
func seedKeys(root machine.Rootfs, metaData map[string]any, keys []string) error {
	var earlier struct {
		DisableRoot bool `json:"disable_root"`
	}
	text, _ := root.Text(keysConfig, maxSeedBytes)
	_ = json.Unmarshal([]byte(text), &earlier) // only a clone has the file
	isChecked := root.Has(checkFile)
	config := map[string]any{}
	if isChecked || earlier.DisableRoot {
		config["disable_root"] = true // only for the keys that cloud-init itself gives to root
	}
	public, ofUser := []string{}, []string{}
	for _, key := range keys {
		wouldHarmRoot := earlier.DisableRoot || sshkeys.HasOptions(key)
		if wouldHarmRoot && !isChecked {
			ofUser = append(ofUser, key)
		} else {
			public = append(public, key)
		}
	}
	if len(ofUser) > 0 {
		config["system_info"] = map[string]any{"default_user": map[string]any{"ssh_authorized_keys": ofUser}}
	}
	metaData["public-keys"] = public
	if len(config) == 0 {
		return errors.Join(root.Remove(keysConfig), writeJSON(root, seedDir+"meta-data", metaData, 0o600))
	}
	if err := writeJSON(root, keysConfig, config, 0o644); err != nil {
		return err
	}
	return writeJSON(root, seedDir+"meta-data", metaData, 0o600)
}

func writeJSON(root machine.Rootfs, name string, value any, mode fs.FileMode) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return writeFile(root, name, string(text), mode)
}

// replaceSeededKeys keeps cloud-init from authorizing the previous keys again after a `cloud-init clean`.
func replaceSeededKeys(root machine.Rootfs, keys []string) error {
	text, err := root.Text(seedDir+"meta-data", maxSeedBytes)
	if err != nil {
		return err
	}
	var metaData map[string]any
	if json.Unmarshal([]byte(text), &metaData) != nil || metaData == nil {
		return nil // seedCloudInit has not written it
	}
	return seedKeys(root, metaData, keys)
}

// maxSeedBytes is more than a launch can write to a file of the seed.
const maxSeedBytes = 1 << 20

// keysOfUserData returns the ssh_authorized_keys in the configuration that cloud-init has made of the user data.
func keysOfUserData(root machine.Rootfs) []string {
	var merged struct {
		Keys []string `yaml:"ssh_authorized_keys"`
	}
	text, _ := root.Text(instanceDir(root)+"cloud-config.txt", maxSeedBytes)
	_ = yaml.Unmarshal([]byte(text), &merged) // cloud-init has authorized no value of another type
	return merged.Keys
}

// RestoreKeyOptions repairs a root that muster 0.6.0 has seeded. Each of root's keys gets back the options that
// cloud-init has stripped, unless its line has been edited since.
func RestoreKeyOptions(root machine.Rootfs) error {
	var seed struct {
		Keys []string `json:"public-keys"`
	}
	text, _ := root.Text(seedDir+"meta-data", maxSeedBytes)
	if json.Unmarshal([]byte(text), &seed) != nil || root.Has(keysConfig) {
		return nil // muster has not seeded it, or has kept the options
	}
	keys := slices.Concat(seed.Keys, keysOfUserData(root))
	if !slices.ContainsFunc(keys, sshkeys.HasOptions) {
		return nil
	}
	authorized, err := root.Text(rootKeysFile, maxKeysBytes)
	if err != nil {
		return err
	}
	if restored := withOptions(authorized, keys); restored != authorized {
		if err := writeFile(root, rootKeysFile, restored, 0o600); err != nil {
			return err
		}
	}
	// The file also marks the root as repaired.
	if err := writeJSON(root, keysConfig, map[string]any{"disable_root": true}, 0o644); err != nil {
		return err
	}
	return replaceSeededKeys(root, seed.Keys)
}

// withOptions replaces each line of an authorized_keys file that is one of keys without its options.
func withOptions(authorized string, keys []string) string {
	originals := map[string]string{}
	for _, key := range keys {
		if sshkeys.HasOptions(key) {
			originals[sshkeys.WithoutOptions(key)] = strings.TrimSpace(key)
		}
	}
	for _, key := range keys {
		delete(originals, key) // it was also given without options
	}
	lines := strings.Split(authorized, "\n")
	for k, line := range lines {
		if original, isStripped := originals[line]; isStripped {
			lines[k] = original
		}
	}
	return strings.Join(lines, "\n")
}
