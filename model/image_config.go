package model

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// ImageConfig is the configuration of an OCI image: what runs in its instances, and how.
type ImageConfig struct {
	Entrypoint []string `json:"entrypoint"`
	Command    []string `json:"command"`
	EnvNames   []string `json:"envNames"`
	User       string   `json:"user"` // empty: root
	Dir        string   `json:"dir"`  // empty: /
	StopSignal string   `json:"stopSignal"`
	// Ports are the exposed ports. The first one is the default port of a service.
	Ports   []ImagePort `json:"ports"`
	Volumes []string    `json:"volumes"`
	Labels  Map         `json:"labels"`
	Check   *Check      `json:"check"`
}

// ImagePort is a port that an image exposes.
type ImagePort struct {
	Port     int          `json:"port"`
	Protocol PortProtocol `json:"protocol"`
}

// Run returns the words to execute, by the rules of Compose: a command replaces the image's and follows the
// entrypoint; an entrypoint replaces both. The entrypoint [""] is none.
func (c *ImageConfig) Run(entrypoint, command []string) []string {
	switch {
	case len(entrypoint) == 0 && len(command) == 0:
		return slices.Concat(c.Entrypoint, c.Command)
	case len(entrypoint) == 0:
		return slices.Concat(c.Entrypoint, command)
	case entrypoint[0] == "":
		return slices.Clone(command)
	}
	return slices.Concat(entrypoint, command)
}

// checkEntrypoint accepts a command, and [""] for none.
func checkEntrypoint(words []string) error {
	if len(words) > 1 && words[0] == "" {
		return InvalidField("entrypoint", "its first word is empty; give the program to run")
	}
	return checkWords("entrypoint", words)
}

// ImageVolumeOwner returns the beginning of the names of an instance's ImageVolumes. Projects share these names.
func (i *Instance) ImageVolumeOwner() string { return strings.TrimPrefix(i.Project+"."+i.Name, ".") }

// ImageVolume returns the name of the volume for a VOLUME of an image, such as db-var-lib-data. owner is the name of
// the instance.
func ImageVolume(owner, path string) string {
	name := owner + "-" + strings.Trim(notInName.ReplaceAllString(path, "-"), "-")
	// Two paths must not get the same name, as /a-b and /a/b would.
	if len(name) > MaxNameBytes || !plainPath.MatchString(path) {
		sum := sha256.Sum256([]byte(owner + "\x00" + path))
		name = fmt.Sprintf("%s-%x", strings.TrimRight(name[:min(len(name), MaxNameBytes-9)], "-"), sum[:4])
	}
	return name
}

var (
	notInName = regexp.MustCompile(`[^A-Za-z0-9]+`)
	plainPath = regexp.MustCompile(`^(/[A-Za-z0-9]+)+$`)
)

// Unmounted returns the volumes of the image that are in none of the mounts, without those for runtime files.
func (c *ImageConfig) Unmounted(mounts []VolumeMount) []string {
	var paths []string
	for _, p := range c.Volumes {
		mounted := slices.ContainsFunc(mounts, func(m VolumeMount) bool { return Within(p, m.Path) })
		nested := slices.ContainsFunc(c.Volumes, func(dir string) bool { return dir != p && Within(p, dir) })
		valid := checkMountPoint("volumes", p) == nil && !Within(p, "/run") && !Within(p, "/var/run")
		if !mounted && !nested && valid {
			paths = append(paths, p)
		}
	}
	return paths
}

// WithLabels returns labels and those of the image, as far as MaxMapEntries allows. labels win.
func (c *ImageConfig) WithLabels(labels Map) Map {
	all := Map{}
	maps.Copy(all, labels)
	for _, key := range slices.Sorted(maps.Keys(c.Labels)) {
		if _, set := all[key]; !set && len(all) < MaxMapEntries {
			all[key] = c.Labels[key]
		}
	}
	return all
}

// WithImage returns the input with the settings that it leaves to the image of its new instance, which may be nil.
// INVALID: a setting is missing that the image does not have either.
func (in *DeployServiceInput) WithImage(image *Image) (DeployServiceInput, error) {
	out := *in
	var exposed []ImagePort
	switch {
	case image != nil && image.OCI != nil && !image.Boot && in.DeployURL == "":
		exposed = image.OCI.Config.Ports
		if out.runImage(&image.OCI.Config); len(out.Command) == 0 {
			return out, InvalidField("command", "the image %s has no command; give the command to run", image.Name)
		}
	case len(in.Entrypoint) > 0:
		return out, InvalidField("entrypoint",
			"it replaces the entrypoint of an OCI image, and this service runs none; give the whole command instead")
	}
	if err := out.resolvePorts(in.Port, exposed); err != nil {
		return out, err
	}
	return out, out.validate()
}

func (in *DeployServiceInput) runImage(c *ImageConfig) {
	in.Command, in.Entrypoint = c.Run(in.Entrypoint, in.Command), nil
	in.User, in.Dir = cmp.Or(in.User, c.User, "0"), cmp.Or(in.Dir, c.Dir)
	in.StopSignal = cmp.Or(in.StopSignal, c.StopSignal, "SIGTERM")
	if port, err := strconv.ParseUint(in.Env["PORT"], 10, 16); err == nil && in.Port == 0 {
		in.Port = int(port)
	}
	published := in.Ports()
	if in.Port == 0 && c.exposesOwnNumber(published) {
		in.Port = published[0].Port
	}
	fits := func(p ImagePort) bool { return len(published) == 0 || published[0].NodePort().Protocol == p.Protocol }
	if i := slices.IndexFunc(c.Ports, fits); i >= 0 && in.Port == 0 {
		in.Port = c.Ports[i].Port
	}
	if c.Check != nil && len(in.Checks) == 0 && !in.SkipImageCheck {
		in.Checks = []Check{*c.Check}
	}
}

// exposesOwnNumber reports whether there is one node port without a target, and the image exposes that number.
func (c *ImageConfig) exposesOwnNumber(published []PortMapping) bool {
	return len(published) == 1 && published[0].Target == 0 && slices.Contains(c.Ports, ImagePort(published[0].NodePort()))
}

// withAnyImage returns the input as an image with all settings would complete it.
func (in *DeployServiceInput) withAnyImage() *DeployServiceInput {
	out := *in
	command := []string{"command"}
	out.runImage(&ImageConfig{
		Entrypoint: command,
		Ports:      []ImagePort{{1, TCP}, {1, UDP}},
		Check:      &Check{Name: "image", Kind: HealthCheck, Command: command},
	})
	if out.Command = in.Command; len(in.Command) == 0 {
		out.Command = command
	}
	return &out
}
