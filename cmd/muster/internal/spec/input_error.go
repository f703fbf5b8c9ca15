package spec

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/yamlfile"
	"github.com/muster-cloud/muster/model"
)

// InputOrigin records where the parts of an input come from, so that an error can name the flag or the line to change.
type InputOrigin struct {
	Flags         *pflag.FlagSet
	File          *yamlfile.File // nil without --file
	Name, Command bool           // given on the command line
	ReplacesLists bool           // a repeated flag replaces the list in the file
}

// ExplainError replaces the field in a validation error by its flag, or by its key and line in the file. If a file was
// read, the result repeats no value, because the file may hold secrets.
func (o *InputOrigin) ExplainError(err error) error {
	e, ok := errors.AsType[*model.Error](err)
	if !ok || e.Code != model.Invalid || e.Field == "" {
		return err
	}
	message, isPrefix := strings.CutPrefix(e.Message, e.Field+": ")
	flag, below := FlagOfField(e.Field)
	if !isPrefix || flag == "" {
		return err
	}
	if e.Field == "project" && o.Flags.Lookup("project") != nil {
		flag = "--project"
	} else if flag == "NAME" && o.Flags.Lookup("name") != nil {
		flag = "--name"
	}
	explained := *e
	if o.File != nil {
		message = e.WithoutValues()
		if key := o.keyOf(e); !o.setByFlag(key, flag) {
			explained.Message = o.File.Errorf(key, "%s", message).Error()
			return &explained
		}
	}
	message = strings.NewReplacer("deployUrl", "--url", "own as port", "own as --port").Replace(message)
	isField := func(rule model.CheckKeyRule) bool { return rule.Field == below }
	if k := slices.IndexFunc(model.CheckKeys(), isField); flag == "--check" && k >= 0 {
		below = strings.TrimSuffix(model.CheckKeys()[k].Key, ".")
	}
	explained.Message = strings.TrimSpace(flag+" "+below) + ": " + message
	return &explained
}

// FlagOfField returns the flag or argument for a field of the API, and the part of the field within that flag.
func FlagOfField(field string) (flag, below string) {
	flags := map[string]string{
		"name": "NAME", "command": "COMMAND", "instanceId": "--instance", "requestId": "--request-id",
		"type": "--type", "cpuLimit": "--cpus", "memLimitMb": "--memory", "diskLimitMb": "--disk",
		"cpuReservation": "--reserve-cpus", "memReservationMb": "--reserve-memory",
		"entrypoint": "--entrypoint", "capabilities": "--capability", "stopSignal": "--stop-signal",
		"image": "--image", "volumes": "--volume", "labels": "--label", "setLabels": "--label",
		"sshKeys": "--ssh-key", "userData": "--user-data", "rootVolume": "--root", "removeVolumes": "--remove-volume",
		"temporaryVolumes": "--temporary-volume", "acknowledge": "--acknowledge",
		"nodeSelector": "--selector", "queueTimeout": "--queue-timeout", "maxLifetime": "--max-lifetime",
		"deployUrl": "--url", "sha256": "--sha256", "env": "--env", "user": "--user", "dir": "--dir",
		"drainFor": "--drain-for", "ports": "--publish",
		"restart": "--restart", "restart.attempts": "--restart-attempts", "restart.window": "--restart-window",
		"restart.onCheck": "--restart-on-check",
		"replicas":        "--replicas", "surge": "--surge", "unavailable": "--unavailable", "deadline": "--deadline",
		"beforeDeploy": "--before-deploy", "removeEnv": "--remove-env", "project": "NAME",
		"hosts": "--host", "removeHosts": "--remove-host", "nesting": "--nesting",
		"exclusive": "--exclusive", "onePerNode": "--one-per-node", "backupEvery": "--backup-every",
		"backupKeep": "--backup-keep", "backupKeepDays": "--backup-keep-days", "backupPause": "--backup-pause",
		"alerts": "--alerts", "alertAfter": "--alert-after",
		"beforeBackup": "--before-backup", "afterBackup": "--after-backup", "verifyEvery": "--verify-every",
		"skipImageCheck": "--skip-image-check", "ifMissing": "--if-missing",
	}
	for _, s := range runtimeSettings() {
		flags[s.field] = "--" + s.flag
	}
	for _, s := range serviceSettings() {
		flags[s.field] = "--" + s.flag
	}
	field = strings.TrimPrefix(field, "runtime.")
	if flag, ok := flags[field]; ok {
		return flag, ""
	}
	root, below, _ := strings.Cut(field, ".")
	root, _, _ = strings.Cut(root, "[")
	return flags[root], below
}

// keyOf returns the key of a file for the field of an error.
func (o *InputOrigin) keyOf(e *model.Error) string {
	if e.Field == "diskLimitMb" && o.File.Has("disk") {
		return "disk"
	}
	if strings.HasPrefix(e.Field, "runtime.ports") && o.File.Has("ports") {
		return strings.TrimPrefix(e.Field, "runtime.")
	}
	return e.Field
}

// setByFlag reports whether the value of a key comes from the command line instead of the file.
func (o *InputOrigin) setByFlag(key, flag string) bool {
	switch flag {
	case "NAME":
		return o.Name
	case "COMMAND":
		return o.Command
	case "--check", "--register", "--volume": // appended to the list in the file
		item, _, _ := strings.Cut(key, ".")
		return !o.File.Has(item) || o.ReplacesLists && o.Flags.Changed(flag[2:])
	case "--env", "--label", "--restart": // merged with the keys in the file
		return !o.File.Has(key)
	}
	return o.Flags.Changed(strings.TrimPrefix(flag, "--"))
}
