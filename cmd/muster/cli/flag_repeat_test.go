package cli_test

import (
	"strings"
	"testing"
)

func TestFlags_WarnWhenTheLastValueWins(t *testing.T) {
	for args, want := range map[string]string{
		"deploy a --port 80 --port 81 --port 82":                         "--port is given more than once",
		"deploy a --stop-grace 1s --stop-grace 2s":                       "--stop-grace is given more than once",
		"-o json instance launch --type nano -o yaml":                    "--output is given more than once",
		"deploy a --env A=hunter2 --env B=1 --env A=2":                   `--env sets "A" more than once`,
		"deploy a --label a=1,b=hunter2 --label b=2":                     `--label sets "b" more than once`,
		"deploy a -p 80 -p none":                                         "--publish none discards",
		"deploy a --acknowledge PATH_OPENED --acknowledge VOLUME_SHARED": "",
		"deploy a --drain-for 60s --drain-for 1m":                        "",
		"deploy a --memory 1G --memory 1024M":                            "",
		"deploy a -p 80 -p 81 --volume a:/a --volume b:/b":               "",
		"deploy a --env A=1 --env B=2 --label a=1 --label b=2":           "",
	} {
		input, said := sent(t, nil, "", strings.Fields(args)...)
		warnings := strings.Count(said, "warning: ")
		if input == nil || warnings != min(len(want), 1) || !strings.Contains(said, want) ||
			strings.Contains(said, "hunter2") {
			t.Errorf("%s said %q, want %q", args, said, want)
		}
	}
}
