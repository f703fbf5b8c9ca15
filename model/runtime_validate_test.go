package model_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
)

func TestRuntime_IsValidated(t *testing.T) {
	for field, values := range map[string][]string{ // the first one is valid
		"tmpfs":      {`["/run", "/a/:rw,exec,size=1g,mode=1777"]`, `["a"]`, `["/a/.."]`, `["/proc/x"]`, `["/a:bind"]`, `["/a", "/a/"]`},
		"devices":    {`["/dev/dri", "/dev/a:/dev/b:rwm", "/dev/c:rw"]`, `[""]`, `["/dev/a:r"]`, `["/dev/a:/dev/../b"]`},
		"capDrop":    {`["all", "CAP_CHOWN"]`, `["FLY"]`},
		"groupAdd":   {`["video", "44"]`, `["a:b"]`},
		"ulimits":    {`["memlock=-1:-1", "nofile=1:2", "core=0"]`, `["files=1"]`, `["nofile"]`, `["nofile=2:1"]`, `["core=0", "core=1"]`},
		"sysctls":    {`["net.ipv4.ip_local_port_range=1024 2048", "kernel.shmmax=1"]`, `["vm.swappiness=1"]`, `["net./../vm/a=1"]`, `["net.a"]`},
		"extraHosts": {`["a:::1", "a=10.0.0.1", "b.c:host-gateway"]`, `["a"]`, `["a:b"]`, `["a b:10.0.0.1"]`},
		"dns":        {`["10.0.0.1", "2001:db8::1"]`, `["example.org"]`},
		"dnsSearch":  {`[".", "example.org"]`, `["a\nb"]`},
		"dnsOptions": {`["ndots:2", "use-vc"]`, `["a b"]`},
		"hostname":   {`"Mail-1.example.org"`, `""`, `"-a"`, `"` + strings.Repeat("a", 65) + `"`},
		"pidsLimit":  {"8", "7", "1000001"},
		"shmSizeMb":  {"1", "0"},
	} {
		for n, value := range values {
			in := model.DeployServiceInput{Name: "web", Type: new(model.Nano), Command: []string{"x"}}
			if err := json.Unmarshal(fmt.Appendf(nil, "{%q: %s}", field, value), &in.Runtime); err != nil {
				t.Fatal(err)
			}
			if err := in.Validate(); (err == nil) != (n == 0) || err != nil && !strings.Contains(err.Error(), field) {
				t.Errorf("%s %s: %v", field, value, err)
			}
		}
	}
}
