package machine

import (
	"encoding/json"

	"github.com/muster-cloud/muster/internal/sys/replace"
	"github.com/muster-cloud/muster/model"
)

// userDataFile has the UserDataResult of a machine whose boot runs user data.
const userDataFile = "user-data.json"

// UserDataResult says how the user data of a boot has ended. The zero value means none, or unknown.
type UserDataResult struct {
	Status     model.UserDataStatus `json:"status"`
	FailedUnit string               `json:"failedUnit,omitempty"`
}

// UserData returns the zero value if the record is missing or damaged.
func (m Machine) UserData() UserDataResult {
	var result UserDataResult
	if err := m.Read(userDataFile, &result); err != nil {
		return UserDataResult{}
	}
	return result
}

// WriteUserData records a result, also if the user data has filled the disk.
func (m Machine) WriteUserData(result UserDataResult) error {
	if result.Status == "" {
		return m.Drop(userDataFile)
	}
	text, err := json.Marshal(result)
	if err != nil {
		return err
	}
	return m.orUnsaved(userDataFile, text, replace.File(m.Path(userDataFile), text))
}
