package catalog

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/text/sshkeys"
	"github.com/muster-cloud/muster/internal/text/textfile"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/compare"
)

// FirstBootDifferences compares the ssh keys and the user data of an instance with those of a launch, in the form in
// which SealFirstBoot would store them. It never shows user data.
func FirstBootDifferences(v View, existing *model.Instance, input *model.LaunchInstanceInput) []model.FieldChange {
	var requestedKeys []string
	for _, text := range input.SSHKeys {
		keys, err := sshkeys.Parse(text)
		if err != nil {
			keys = []string{"(not a public key)"} // it may be a private one
		}
		requestedKeys = append(requestedKeys, keys...)
	}
	var storedData, requestedData *string
	if existing.HasUserData() {
		value, _ := base.LoadSecret(v, existing.FirstBoot.UserDataID)
		storedData = new(string(value))
	}
	if input.UserData != "" {
		value, _ := textfile.Decode([]byte(input.UserData)) // invalid text differs from all stored text
		requestedData = new(string(value))
	}
	keysText := func(keys []string) string { return strings.Join(base.Sorted(keys), "; ") }
	return slices.Concat(
		compare.Field("sshKeys", keysText(base.ValueOrZero(existing.FirstBoot).SSHKeys), keysText(requestedKeys)),
		compare.Hidden("userData", storedData, requestedData),
	)
}
