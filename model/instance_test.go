package model_test

import (
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

func TestInstanceID_Number(t *testing.T) {
	for id, want := range map[model.InstanceID]int64{
		"i-1": 1, "i-9223372036854775807": 1<<63 - 1, "i-0": 0, "i-01": 0, "i-": 0, "i--1": 0, "i-+1": 0, "j-1": 0, "": 0, "i-1x": 0, "i-9223372036854775808": 0,
	} {
		n, ok := id.Number()
		if ok != (want != 0) || ok && n != want {
			t.Errorf("%q has the number %d, %t; want %d", id, n, ok, want)
		}
	}
}

func TestStatuses_EveryOneCanBeLeftAndReached(t *testing.T) {
	for _, s := range model.InstanceStatuses() {
		reached := model.InstanceStatus("").MayBecome(s)
		left := s == model.Terminated // the end
		for _, other := range model.InstanceStatuses() {
			reached = reached || other != s && other.MayBecome(s)
			left = left || other != s && s.MayBecome(other)
		}
		if !reached || !left {
			t.Errorf("%s: reached %t, left %t", s, reached, left)
		}
	}
	if model.Terminated.MayBecome(model.Running) || model.InstanceStatus("").MayBecome("") || model.Healthy.MayBecome(model.Pruned) {
		t.Error("an illegal transition is allowed")
	}
}

func TestValidate_Launch(t *testing.T) {
	minute, negative := time.Minute, -time.Minute
	many := model.Map{}
	for k := range model.MaxMapEntries + 1 {
		many[strings.Repeat("k", k+1)] = ""
	}
	for field, change := range map[string]func(*model.LaunchInstanceInput){
		"type":         func(in *model.LaunchInstanceInput) { in.Type = "HUGE" },
		"name":         func(in *model.LaunchInstanceInput) { in.Name = "-x" },
		"image":        func(in *model.LaunchInstanceInput) { in.Image = "../etc" },
		"command":      func(in *model.LaunchInstanceInput) { in.Command = []string{"a\x00"} },
		"env":          func(in *model.LaunchInstanceInput) { in.Env = model.Map{"A=B": ""} },
		"env.A":        func(in *model.LaunchInstanceInput) { in.Env = model.Map{"A": "\xff"} },
		"labels":       func(in *model.LaunchInstanceInput) { in.Labels = many },
		"nodeSelector": func(in *model.LaunchInstanceInput) { in.NodeSelector = model.Map{"": "x"} },
		"requestId":    func(in *model.LaunchInstanceInput) { in.RequestID = strings.Repeat("r", 129) },
		"queueTimeout": func(in *model.LaunchInstanceInput) { in.QueueTimeout = &minute },
	} {
		in := model.LaunchInstanceInput{Type: model.Nano, Image: "minimal"}
		if err := in.Validate(); err != nil {
			t.Fatalf("the input before its change: %v", err)
		}
		change(&in)
		err, _ := in.Validate().(*model.Error)
		if err == nil || err.Code != model.Invalid || err.Field != field {
			t.Errorf("%s: %+v", field, err)
		}
	}
	in := model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Queue: true, QueueTimeout: &negative}
	if in.Validate() == nil {
		t.Error("a negative queueTimeout was accepted")
	}
}
