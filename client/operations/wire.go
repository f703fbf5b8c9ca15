package operations

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"time"

	jsonv2 "github.com/go-json-experiment/json"
	jsonv1 "github.com/go-json-experiment/json/v1"

	"github.com/muster-cloud/muster/model"
)

// convert turns each value of a JSON document that is a time.Duration in the Go type t into text. On the wire, a
// duration is text such as "10s".
func convert(b []byte, t reflect.Type) ([]byte, error) {
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	var tree any
	if err := d.Decode(&tree); err != nil {
		return nil, err
	}
	tree, err := convertValue(tree, t)
	if err != nil {
		return nil, err
	}
	return json.Marshal(tree)
}

func convertValue(tree any, t reflect.Type) (_ any, err error) {
	switch {
	case tree == nil || t == nil:
		return tree, nil
	case t.Kind() == reflect.Pointer:
		return convertValue(tree, t.Elem())
	case t == reflect.TypeFor[time.Duration]():
		return toText(tree)
	}
	if list, ok := tree.([]any); ok && t.Kind() == reflect.Slice {
		for i := range list {
			if list[i], err = convertValue(list[i], t.Elem()); err != nil {
				return nil, err
			}
		}
	}
	if object, ok := tree.(map[string]any); ok && t.Kind() == reflect.Struct {
		fields := fieldTypes(t)
		for name, value := range object {
			if object[name], err = convertValue(value, fields[strings.ToLower(name)]); err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	return tree, nil
}

// fieldTypes returns the types of a struct's fields by their JSON names in lower case.
func fieldTypes(t reflect.Type) map[string]reflect.Type {
	types := map[string]reflect.Type{}
	for _, field := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		types[strings.ToLower(cmp.Or(name, field.Name))] = field.Type
	}
	return types
}

// toText writes a number of nanoseconds as text.
func toText(value any) (any, error) {
	n, ok := value.(json.Number)
	if !ok {
		return value, nil
	}
	nanoseconds, err := n.Int64()
	return time.Duration(nanoseconds).String(), err
}

// marshal writes a value with its durations as text.
func marshal(in any) ([]byte, error) {
	b, err := json.Marshal(in)
	if err != nil {
		return nil, err
	}
	return convert(b, reflect.TypeOf(in))
}

// wireOptions read as encoding/json does, but also accept a duration as text. They cache what they learn about types.
var wireOptions = jsonv2.JoinOptions(jsonv1.DefaultOptionsV1(), jsonv2.WithUnmarshalers(
	jsonv2.UnmarshalFunc(func(b []byte, d *time.Duration) error {
		if bytes.HasPrefix(b, []byte(`"`)) {
			return UnmarshalDuration(b, d)
		}
		return json.Unmarshal(b, (*int64)(d))
	})))

// unmarshal reads a value whose durations are text.
func unmarshal(b []byte, out any) error {
	if err := jsonv2.Unmarshal(b, out, wireOptions); err != nil {
		return fmt.Errorf("read an answer: %w", err)
	}
	return nil
}

// UnmarshalAssignments reads what the registry wants of a node.
func UnmarshalAssignments(b []byte, a *model.Assignments) error { return unmarshal(b, a) }

// MarshalCheck writes a health check as it came.
func MarshalCheck(c *model.Check) ([]byte, error) { return marshal(c) }

// UnmarshalCheck reads a health check.
func UnmarshalCheck(b []byte, c *model.Check) error { return unmarshal(b, c) }

// MarshalCheckResult writes the result of a check as it came.
func MarshalCheckResult(r *model.CheckResult) ([]byte, error) { return marshal(r) }

// UnmarshalCheckResult reads the result of a check.
func UnmarshalCheckResult(b []byte, r *model.CheckResult) error { return unmarshal(b, r) }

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

// Marshal writes any value of package model with its durations as text, as the API has them.
func Marshal(value any) ([]byte, error) { return marshal(value) }
