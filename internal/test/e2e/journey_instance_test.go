package e2e_test

import "strings"

// breakACheck registers a service whose check cannot run, and finds it by its severity. Its instance stays OK.
func (j *journey) breakACheck() {
	j.muster("service", "register", "queue", "--instance", "worker", "--check", "name=c,kind=exec,command=/no/such/program")
	until(j.t, "the service is critical", func() bool {
		return strings.Contains(j.muster("service", "list", "--filter", "severity=critical"), "its check c is UNKNOWN")
	})
	says(j.t, j.muster("instance", "list", "--filter", "severity=ok"), "worker")
}

// keepAnInstance resizes and protects an instance, and repairs its disk after that has kept it from starting.
func (j *journey) keepAnInstance() {
	j.muster("instance", "launch", "--type", "NANO", "--name", "worker", "--protected", "--wait", "--",
		"sh", "-c", "[ ! -e /broken ] && exec sleep 9999")
	j.muster("exec", "worker", "--", "touch", "/broken")
	says(j.t, j.muster("instance", "update", "worker", "--memory", "160M"), "160 MiB), after")
	j.muster("instance", "rescue", "worker", "--wait")
	j.muster("exec", "worker", "--", "rm", "/broken")
	j.muster("instance", "restart", "worker", "--wait")
	says(j.t, j.muster("instance", "show", "worker"), "RUNNING", "160 MiB)\n")
	j.breakACheck()
	j.refused("protected", "instance", "terminate", "worker")
	j.muster("instance", "update", "worker", "--protected=false")
	j.muster("instance", "terminate", "worker", "--wait")
}

// launchPersistent puts a system with a user namespace on the host that later loses its disk, and tries a volume
// in its clone, which also backs it up. A third instance then takes that volume over.
func (j *journey) launchPersistent() {
	j.muster("instance", "launch", "--persistent", "--type", "NANO", "--name", "desk", "--node", j.second.name,
		"--restart", "on-failure", "--wait")
	j.muster("exec", "desk", "--", "sh", "-c", "echo my notes >/notes")
	j.muster("instance", "clone", "desk", "trial", "--wait")
	j.muster("instance", "stop", "trial", "--wait")
	j.muster("instance", "update", "trial", "--volume", "drafts:/drafts")
	j.muster("instance", "start", "trial", "--wait")
	says(j.t, j.muster("exec", "trial", "--", "cat", "/notes", "/proc/mounts"), "my notes", " /drafts ")
	says(j.t, j.muster("volume", "list"), "instance:trial")
	says(j.t, j.muster("instance", "terminate", "trial", "--wait"), "stay too: drafts")
	says(j.t, j.muster("instance", "launch", "--persistent", "--type", "NANO", "--name", "heir", "--volume", "drafts:/drafts",
		"--yes", "--wait"), "heir takes over the volume drafts")
	says(j.t, j.muster("instance", "terminate", "heir", "--wait"), "stay too: drafts")
	for _, volume := range []string{"trial.root", "heir.root", "drafts"} {
		until(j.t, "no backup reads "+volume, func() bool {
			_, err := j.try("volume", "remove", volume)
			return err == nil
		})
	}
}

func (j *journey) checkPersistent() {
	var out string
	until(j.t, "the persistent instance runs", func() bool {
		var err error
		out, err = j.try("exec", "desk", "--", "cat", "/notes", "/proc/1/uid_map")
		return err == nil
	})
	says(j.t, out, "my notes", "268435456")
}
