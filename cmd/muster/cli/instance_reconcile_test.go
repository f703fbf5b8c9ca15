package cli_test

import (
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
)

// The server has no node, so the instances wait in its queue.
const launchQueued = "instance launch --type NANO --queue "

// A termination takes names or labels, and needs consent if a label selects an instance that is not ephemeral.
func TestInstanceTerminate_TakesNamesOrLabels(t *testing.T) {
	t.Parallel()
	m := startMonitor(t)
	m.muster(exit.OK, launchQueued+"--label pool=ci")
	m.muster(exit.OK, launchQueued+"--label pool=ci --protected")
	m.muster(exit.OK, launchQueued+"--name three")
	m.muster(exit.OK, launchQueued+"--name four")

	m.muster(exit.OK, "instance terminate --label pool=ci --plan", "i-1", "not i-2", "is not ephemeral")
	m.muster(exit.Conflict, "instance terminate --label pool=ci", "--acknowledge INSTANCE_TERMINATED:i-1")
	m.muster(exit.Conflict, "instance terminate three i-2", "it is protected")
	m.muster(exit.OK, "instance terminate --label pool=typo", "has the labels pool=typo")
	m.muster(exit.Usage, "instance terminate i-1 --label pool=ci", "omit their names")
	m.muster(exit.OK, "instance list", "i-1", "i-2", "i-3", "i-4")

	m.muster(exit.OK, "instance terminate --label pool=ci --acknowledge INSTANCE_TERMINATED", "i-1 i-1 TERMINATED")
	m.muster(exit.OK, "instance terminate three four --wait", "three TERMINATED", "four TERMINATED")
	m.muster(exit.OK, "instance list", "i-2", "not i-1", "not i-3", "not i-4")
}

// --if-missing creates nothing twice. It prints the differences from the request, and nothing if there are none.
func TestIfMissing_PrintsTheDifferences(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ name, command, otherFlag, program, wantID, wantDifference string }{
		{
			name:           "launch",
			command:        launchQueued + "--name web",
			otherFlag:      "--memory 64M",
			wantID:         "i-1",
			wantDifference: "memLimitMb: 128, requested: 64",
		},
		{
			name:           "deploy",
			command:        "service deploy web --type NANO --queue",
			otherFlag:      "--env TOKEN=hunter2",
			program:        " -- serve",
			wantID:         "svc-1",
			wantDifference: "env.TOKEN: none, requested: (a value)",
		},
		{
			name:           "register",
			command:        "service register web --address 127.0.0.2 --port 80",
			otherFlag:      "--label team=shop",
			wantID:         "svc-1",
			wantDifference: "labels.team: none, requested: shop",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			m := startMonitor(t)
			command := test.command + " --if-missing "

			m.muster(exit.OK, command+test.program, test.wantID, "not differs")
			m.muster(exit.OK, command+test.program, test.wantID, "not differs")
			m.muster(exit.OK, command+test.otherFlag+test.program, "web ("+test.wantID+") already exists", test.wantDifference)
		})
	}
}
