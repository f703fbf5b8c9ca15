package model_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
)

func TestLaunchInstanceInput_Volumes(t *testing.T) {
	many := make([]model.VolumeMount, model.MaxVolumeMounts+1)
	for i := range many {
		many[i] = model.VolumeMount{Name: fmt.Sprintf("v%d", i), Path: fmt.Sprintf("/v%d", i)}
	}
	data := model.VolumeMount{Name: "data", Path: "/data"}
	for name, c := range map[string]struct {
		volumes []model.VolumeMount
		field   string // of the error; empty: it is fine
	}{
		"none":                           {nil, ""},
		"a name":                         {[]model.VolumeMount{data}, ""},
		"a host path":                    {[]model.VolumeMount{{HostPath: "/srv", Path: "/srv", ReadOnly: true}}, ""},
		"one in another":                 {[]model.VolumeMount{data, {Name: "in", Path: "/data/in"}}, ""},
		"beside what is taken":           {[]model.VolumeMount{{Name: "data", Path: "/device"}}, ""},
		"as many as are allowed":         {many[1:], ""},
		"too many":                       {many, "volumes"},
		"neither name nor host path":     {[]model.VolumeMount{data, {Path: "/x"}}, "volumes[1].name"},
		"both":                           {[]model.VolumeMount{{Name: "a", HostPath: "/a", Path: "/x"}}, "volumes[0].hostPath"},
		"a name with a slash":            {[]model.VolumeMount{{Name: "../a", Path: "/x"}}, "volumes[0].name"},
		"a hidden name":                  {[]model.VolumeMount{{Name: ".gone-1", Path: "/x"}}, "volumes[0].name"},
		"a relative host path":           {[]model.VolumeMount{{HostPath: "srv", Path: "/x"}}, "volumes[0].hostPath"},
		"a host path that climbs":        {[]model.VolumeMount{{HostPath: "/srv/../etc", Path: "/x"}}, "volumes[0].hostPath"},
		"a host path with a line break":  {[]model.VolumeMount{{HostPath: "/srv\n", Path: "/x"}}, "volumes[0].hostPath"},
		"no path":                        {[]model.VolumeMount{{Name: "a"}}, "volumes[0].path"},
		"a relative path":                {[]model.VolumeMount{{Name: "a", Path: "x"}}, "volumes[0].path"},
		"a path with a slash at its end": {[]model.VolumeMount{{Name: "a", Path: "/x/"}}, "volumes[0].path"},
		"a path that climbs":             {[]model.VolumeMount{{Name: "a", Path: "/x/../../proc"}}, "volumes[0].path"},
		"the root":                       {[]model.VolumeMount{{Name: "a", Path: "/"}}, "volumes[0].path"},
		"/proc":                          {[]model.VolumeMount{{Name: "a", Path: "/proc"}}, "volumes[0].path"},
		"in /sys":                        {[]model.VolumeMount{{Name: "a", Path: "/sys/fs"}}, "volumes[0].path"},
		"in /dev":                        {[]model.VolumeMount{{Name: "a", Path: "/dev/shm"}}, "volumes[0].path"},
		"in /run":                        {[]model.VolumeMount{{Name: "a", Path: "/run/host/x"}}, "volumes[0].path"},
		"a path that is too long":        {[]model.VolumeMount{{Name: "a", Path: "/" + strings.Repeat("x", model.MaxPathBytes)}}, "volumes[0].path"},
		"a path twice":                   {[]model.VolumeMount{data, {HostPath: "/srv", Path: "/data"}}, "volumes[1].path"},
		"a name twice":                   {[]model.VolumeMount{data, {Name: "data", Path: "/again"}}, ""},
		"/run":                           {[]model.VolumeMount{{Name: "a", Path: "/run"}}, "volumes[0].path"},
		"below /run":                     {[]model.VolumeMount{{Name: "a", Path: "/run/secrets"}}, ""},
		"a subpath":                      {[]model.VolumeMount{{Name: "a", Path: "/x", Subpath: "b/c"}}, ""},
		"a subpath that climbs":          {[]model.VolumeMount{{Name: "a", Path: "/x", Subpath: "../b"}}, "volumes[0].subpath"},
		"an absolute subpath":            {[]model.VolumeMount{{Name: "a", Path: "/x", Subpath: "/b"}}, "volumes[0].subpath"},
		"a subpath of the host":          {[]model.VolumeMount{{HostPath: "/a", Path: "/x", Subpath: "b"}}, "volumes[0].subpath"},
	} {
		t.Run(name, func(t *testing.T) {
			in := model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Volumes: c.volumes}
			err := in.Validate()
			if c.field == "" {
				if err != nil {
					t.Error(err)
				}
				return
			}
			if e, ok := errors.AsType[*model.Error](err); !ok || e.Code != model.Invalid || e.Field != c.field {
				t.Errorf("%v, want INVALID of %s", err, c.field)
			}
		})
	}
}

func TestNode_AllowsHostPath(t *testing.T) {
	n := &model.Node{HostPaths: []string{"/srv/shared", "/etc/ssl"}}
	for path, want := range map[string]bool{
		"/srv/shared": true, "/srv/shared/in/it": true, "/etc/ssl/certs": true,
		"/srv": false, "/srv/sharedtoo": false, "/etc": false, "/": false,
	} {
		if got := n.AllowsHostPath(path); got != want {
			t.Errorf("%s: allowed is %t", path, got)
		}
	}
	if all := (&model.Node{HostPaths: []string{"/"}}); !all.AllowsHostPath("/etc") {
		t.Error("all of the host is allowed, but /etc is not")
	}
}
