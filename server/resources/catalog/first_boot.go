package catalog

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	"github.com/muster-cloud/muster/internal/text/lazy"
	"github.com/muster-cloud/muster/internal/text/sshkeys"
	"github.com/muster-cloud/muster/internal/text/textfile"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

// SealFirstBoot gives a new instance the ssh keys and the user data of its launch. It stores the user data like a secret.
func SealFirstBoot(w *Writes, i *model.Instance, in *model.LaunchInstanceInput) error {
	if i.FirstBoot == nil {
		return nil
	}
	i.FirstBoot = &model.FirstBoot{}
	for n, text := range in.SSHKeys {
		keys, err := sshkeys.Parse(text)
		if err != nil {
			return model.InvalidField("sshKeys", "key %d: %v", n+1, err)
		}
		if len(keys) > 1 {
			return model.InvalidField("sshKeys",
				"element %d has several keys; give each key as a separate element", n+1)
		}
		i.FirstBoot.SSHKeys = append(i.FirstBoot.SSHKeys, keys[0])
	}
	if in.UserData == "" {
		return nil
	}
	data, err := textfile.Decode([]byte(in.UserData))
	if err == nil {
		err = checkUserData(string(data))
	}
	if err != nil {
		return model.InvalidField("userData", "%v", err)
	}
	i.UserDataStatus = new(model.UserDataPending)
	i.FirstBoot.UserDataKeys = digestKeysIn(string(data))
	i.FirstBoot.UserDataID, err = storeValue(w, "", data, "stored as the user data of "+string(i.ID))
	return err
}

// keyInUserData matches the encoded part of a public ssh key, and an account whose keys ssh_import_id fetches.
var keyInUserData = lazy.Regexp(`\bAAAA[A-Za-z0-9+/]{60,}|\b(gh|lp):[\w.-]+`)

// digestKeysIn returns a digest of the public ssh keys in user data, or "" if it has none. It searches the text,
// because a script can authorize keys as well as any module of cloud-init.
func digestKeysIn(userData string) string {
	keys := base.Sorted(keyInUserData().FindAllString(userData, -1))
	if len(keys) == 0 {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(keys, "\n"))))
}

// userDataStart matches the beginnings by which cloud-init recognises a text format.
var userDataStart = lazy.Regexp(`^(?i)(#!|\s*(#cloud-|#include|#part-handler|## *template:|content-type:|mime-version:))`)

// checkUserData refuses what is in no format of cloud-init. Only the parser of the image can judge the rest.
func checkUserData(data string) error {
	if !userDataStart().MatchString(data) {
		return errors.New("it must begin with #! or #cloud-config; give the text itself, not base64 or a file name")
	}
	return nil
}

// checkBoots refuses ssh keys and user data without a boot, and a caller with one. image is nil for a local image of a
// node.
func checkBoots(i *model.Instance, in *model.LaunchInstanceInput, image *model.Image) error {
	if in.Attach && image != nil && mayBoot(in, image) {
		return model.InvalidField("attach", "the instance would boot systemd, so there is no command to attach to; "+
			"give a command")
	}
	if i.FirstBoot == nil || mayBoot(in, image) {
		return nil
	}
	field := "userData"
	if len(in.SSHKeys) > 0 {
		field = "sshKeys"
	}
	if image != nil && image.OCI == nil && !image.Boot {
		return model.InvalidField(field, "the image %s has no systemd, and muster boots no other init; "+
			"use an image with systemd, such as that of muster image build-debian", in.Image)
	}
	return model.InvalidField(field, "the instance would not boot systemd; launch a system image without a command, "+
		"such as that of muster image build-debian")
}

func mayBoot(in *model.LaunchInstanceInput, image *model.Image) bool {
	switch {
	case image == nil:
		return in.Image != model.DefaultImage && len(in.Command) == 0
	case image.OCI != nil:
		return model.IsSystemd(image.OCI.Config.Run(in.Entrypoint, in.Command))
	}
	return image.Boot && len(in.Command) == 0
}

// checkSystemImage refuses a container image as a root volume, unless it boots. The volume lacks its settings.
func checkSystemImage(in *model.LaunchInstanceInput, image *model.Image) error {
	if mayBoot(in, image) {
		return nil
	}
	return model.InvalidField("image", "%s is a container image that does not boot systemd; keep its data in volumes, "+
		"or use a system image, such as that of muster image build-debian", in.Image)
}
