package instance

import (
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/internal/text/sshkeys"
	"github.com/muster-cloud/muster/internal/text/textfile"
	"github.com/muster-cloud/muster/model"
)

// firstBootFlags name the files that an instance gets at its first boot.
type firstBootFlags struct {
	sshKeys  []string
	userData string
}

func (b *firstBootFlags) declare(f *pflag.FlagSet) {
	f.StringArrayVar(&b.sshKeys, "ssh-key", nil, "`FILE` with public keys that may log in by ssh; may be repeated")
	f.StringVar(&b.userData, "user-data", "", "`FILE` to run at the first boot: a #! script, or #cloud-config")
}

func (b *firstBootFlags) applyTo(in *model.LaunchInstanceInput) error {
	for _, file := range b.sshKeys {
		text, err := textfile.Read(file, model.MaxSSHKeys*model.MaxSSHKeyBytes)
		if err != nil {
			return exit.UsageError("--ssh-key: %w", err)
		}
		keys, err := sshkeys.Parse(string(text))
		if err != nil {
			return exit.UsageError("--ssh-key %s: %w", file, err)
		}
		in.SSHKeys = append(in.SSHKeys, keys...)
	}
	if b.userData == "" {
		return nil
	}
	text, err := textfile.Read(b.userData, model.MaxUserDataBytes)
	if err != nil {
		return exit.UsageError("--user-data: %w", err)
	}
	if err := textfile.CheckUTF8(string(text)); err != nil {
		return exit.UsageError("--user-data: %w", err)
	}
	in.UserData = string(text)
	return nil
}
