package machine

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn/cgroup"
)

const (
	ProcessFile = "process.json"
	// ProcessCopy is a second copy of process.json. Without the record, the agent could not determine which generation
	// of a service runs, and would restart it.
	ProcessCopy = "process.copy.json"
)

// Service returns the record of a process, from the copy if process.json is damaged. mend reports whether mendService
// has to write one of the two. If both are damaged, it returns the error and a record with only the names.
func (m Machine) Service() (r ServiceRecord, mend bool, err error) {
	r, err = m.ReadService(ProcessFile)
	if err == nil {
		return r, !m.Has(ProcessCopy), nil // earlier releases made no copy
	}
	if errors.Is(err, fs.ErrNotExist) {
		return r, false, err
	}
	if second, lost := m.ReadService(ProcessCopy); lost == nil {
		return second, true, nil
	}
	return ServiceRecord{Spec: driver.ProcessSpec{ProcessRef: RefOf(m.Name)}}, false, err
}

// ReadService reads one copy of a process's record.
func (m Machine) ReadService(name string) (r ServiceRecord, err error) {
	err = m.Read(name, &r)
	if err == nil && r.Spec.ProcessRef != RefOf(m.Name) {
		err = fmt.Errorf("%s does not describe %s", m.Path(name), RefOf(m.Name))
	}
	return r, err
}

// RefOf is the inverse of serviceAt.
func RefOf(name string) driver.ProcessRef {
	m, n, _ := strings.Cut(name, ".")
	return driver.ProcessRef{Machine: m, Name: n}
}

// ServiceRecord describes the start of a process. It is stored before the process is started.
type ServiceRecord struct {
	Spec     driver.ProcessSpec `json:"spec"` // without its environment
	Leader   Process            `json:"leader"`
	Group    cgroup.Group       `json:"group"`
	Aside    cgroup.Group       `json:"aside"` // group of its supervisor
	HostBoot string             `json:"hostBoot"`
	Volumes  []VolumeGrant      `json:"volumes,omitempty"`
	// AppLogDir is the directory of the apps' logs.
	AppLogDir string `json:"appLogDir,omitempty"`
}

// ServiceState describes a live process. The supervisor stores it.
type ServiceState struct {
	Supervisor Process     `json:"supervisor"`
	Main       Process     `json:"main"`
	Started    time.Time   `json:"started"`
	Pipes      [2]uint64   `json:"pipes,omitzero"` // inodes of the recorder's pipes
	StopSignal unix.Signal `json:"stopSignal"`     // for the end of the machine's lease
}
