package model_test

import (
	"slices"
	"testing"

	"github.com/muster-cloud/muster/model"
)

// Where others write what is ours too, ours alone is at that place.
func TestDistinctEntries(t *testing.T) {
	at := func(key, address string, port int, own bool) *model.Entry {
		r := model.Registration{Cluster: "prod", Protocol: "http", Service: "web", Address: address}
		if port != 0 {
			r.Port = &port
		}
		return &model.Entry{Key: key, Registration: r, Own: own}
	}
	a, twin := at("a", "10.0.0.1", 80, true), at("@a", "10.0.0.1", 80, false)
	others := []*model.Entry{at("b", "10.0.0.1", 81, false), at("c", "10.0.0.1", 0, false), at("d", "10.0.0.2", 80, true)}
	for _, list := range [][]*model.Entry{append([]*model.Entry{twin, a}, others...), append([]*model.Entry{a, twin}, others...)} {
		first := list[0]
		if got := model.DistinctEntries(list); !slices.Equal(got, append([]*model.Entry{a}, others...)) || list[0] != first {
			t.Errorf("got %v of %v", got, list)
		}
	}
	if got := model.DistinctEntries(nil); got == nil || len(got) != 0 {
		t.Errorf("got %v", got)
	}
}
