package operations

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/muster-cloud/muster/model"
)

// marshal writes a value with its durations as text.
func marshal(in any) ([]byte, error) {
	b, err := json.Marshal(in)
	if err != nil {
		return nil, err
	}
	if b, err = convertDurations(b, reflect.TypeOf(in), toText); err != nil {
		return nil, err
	}
	return sortKeys(b)
}

func sortKeys(document []byte) ([]byte, error) {
	decoder := json.NewDecoder(bytes.NewReader(document))
	decoder.UseNumber()
	var tree any
	if err := decoder.Decode(&tree); err != nil {
		return nil, err
	}
	return json.Marshal(tree)
}

// unmarshal reads a value whose durations are text.
func unmarshal(b []byte, out any) error {
	converted, err := convertDurations(b, reflect.TypeOf(out), toNanoseconds)
	if err != nil {
		return fmt.Errorf("read an answer: %w", err)
	}
	return json.Unmarshal(converted, out)
}

// UnmarshalAssignments reads what the registry wants of a node.
func UnmarshalAssignments(b []byte, a *model.Assignments) error { return unmarshal(b, a) }

// MarshalCheck writes a health check as it came.
func MarshalCheck(c *model.Check) ([]byte, error) { return marshal(c) }

// UnmarshalCheck reads a health check.
func UnmarshalCheck(b []byte, c *model.Check) error { return unmarshal(b, c) }

// MarshalRestartPolicy writes a restart policy as it came.
func MarshalRestartPolicy(p *model.RestartPolicy) ([]byte, error) { return marshal(p) }

// UnmarshalRestartPolicy reads a restart policy.
func UnmarshalRestartPolicy(b []byte, p *model.RestartPolicy) error { return unmarshal(b, p) }

// MarshalRuntime writes runtime settings as they came.
func MarshalRuntime(r *model.Runtime) ([]byte, error) { return marshal(r) }

// UnmarshalRuntime reads runtime settings.
func UnmarshalRuntime(b []byte, r *model.Runtime) error { return unmarshal(b, r) }

// MarshalRegistrationSpec writes an entry of the discovery feed as it came.
func MarshalRegistrationSpec(r *model.RegistrationSpec) ([]byte, error) { return marshal(r) }

// UnmarshalRegistrationSpec reads an entry of the discovery feed.
func UnmarshalRegistrationSpec(b []byte, r *model.RegistrationSpec) error { return unmarshal(b, r) }

// MarshalDeployServiceInput writes what to deploy.
func MarshalDeployServiceInput(in *model.DeployServiceInput) ([]byte, error) { return marshal(in) }

// MarshalRegisterServiceInput writes what to announce.
func MarshalRegisterServiceInput(in *model.RegisterServiceInput) ([]byte, error) {
	return marshal(in)
}

// MarshalUpdateServiceInput writes the changes of a registered service.
func MarshalUpdateServiceInput(in *model.UpdateServiceInput) ([]byte, error) { return marshal(in) }

// MarshalRegisterInput writes an entry to register.
func MarshalRegisterInput(in *model.RegisterInput) ([]byte, error) { return marshal(in) }

// MarshalDeployAppInput writes the settings of an app.
func MarshalDeployAppInput(in *model.DeployAppInput) ([]byte, error) { return marshal(in) }

// MarshalApplyProjectInput writes the apps of a project.
func MarshalApplyProjectInput(in *model.ApplyProjectInput) ([]byte, error) { return marshal(in) }

// MarshalVolumeJob writes a job as it came.
func MarshalVolumeJob(o *model.VolumeJob) ([]byte, error) { return marshal(o) }

// UnmarshalVolumeJob reads a job.
func UnmarshalVolumeJob(b []byte, o *model.VolumeJob) error { return unmarshal(b, o) }

// MarshalVolumeRecord writes the record of a volume as it came.
func MarshalVolumeRecord(o *model.VolumeRecord) ([]byte, error) { return marshal(o) }

// UnmarshalVolumeRecord reads the record of a volume.
func UnmarshalVolumeRecord(b []byte, o *model.VolumeRecord) error { return unmarshal(b, o) }

// MarshalBackupPolicy writes a backup policy as it came.
func MarshalBackupPolicy(o *model.BackupPolicy) ([]byte, error) { return marshal(o) }

// UnmarshalBackupPolicy reads a backup policy.
func UnmarshalBackupPolicy(b []byte, o *model.BackupPolicy) error { return unmarshal(b, o) }

// MarshalVerification writes the result of a test restore as it came.
func MarshalVerification(o *model.Verification) ([]byte, error) { return marshal(o) }

// UnmarshalVerification reads the result of a test restore.
func UnmarshalVerification(b []byte, o *model.Verification) error { return unmarshal(b, o) }

// Marshal writes any value of package model with its durations as text, as the API has them.
func Marshal(value any) ([]byte, error) { return marshal(value) }
