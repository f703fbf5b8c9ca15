package backups

import (
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/model"
)

func isReplicaName(a *model.App, name string) bool {
	number, err := strconv.Atoi(strings.TrimPrefix(name, a.Name+"-"))
	return err == nil && name == model.ReplicaName(a.Name, number)
}
