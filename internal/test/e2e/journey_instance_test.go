package e2e_test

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
	j.refused("protected", "instance", "terminate", "worker")
	j.muster("instance", "update", "worker", "--protected=false")
	j.muster("instance", "terminate", "worker", "--wait")
}
