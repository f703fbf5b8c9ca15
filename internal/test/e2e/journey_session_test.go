package e2e_test

import (
	"bufio"
	"net/http"
	"os"
	"path/filepath"
	"strings"
)

// workInApps uses the shop's web app, whose image has no shell, from the laptop.
func (j *journey) workInApps() {
	web := j.shop.web
	says(j.t, j.muster("exec", web, "--tools", "env"), "PROJECT=shop")
	j.muster("run", web, "/guestbook", "migrate")

	file := filepath.Join(j.t.TempDir(), "note")
	check(j.t, os.WriteFile(file, []byte("from the laptop"), 0o600))
	j.muster("cp", file, web+"-2:/")
	says(j.t, j.muster("cp", web+"-2:/note", "-"), "from the laptop")

	forward := j.net.command(laptop, "forward", web, "0:8080")
	out, err := forward.StdoutPipe()
	check(j.t, err)
	check(j.t, forward.Start())
	defer func() { _, _ = forward.Process.Kill(), forward.Wait() }()
	line, err := bufio.NewReader(out).ReadString('\n')
	check(j.t, err)
	caller := &proxies{get: &http.Client{Transport: j.net.transport(laptop)}}
	defer caller.get.CloseIdleConnections()
	answer, err := caller.ask("http://" + strings.Fields(line)[1] + "/")
	check(j.t, err)
	says(j.t, answer, "shop")
}

// maintainDatabase runs a command on the volume of a stopped app, and starts the app while that instance still ends.
func (j *journey) maintainDatabase() {
	j.muster("app", "stop", j.shop.db, "--wait")
	says(j.t, j.muster("run", j.shop.db, "--", "sh", "-c", "echo /data/*"), "PG_VERSION")
	j.muster("app", "start", j.shop.db, "--wait")
}
