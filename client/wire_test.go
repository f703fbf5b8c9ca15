package client_test

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

func TestWire_ConvertsOnlyDurations(t *testing.T) {
	for document, want := range map[string]model.Check{
		`null`: {},
		" {\n\t\"Interval\" : \"1m\" , \"port\" : 80 } ":         {Interval: time.Minute, Port: 80},
		`{"p\u0061use":"1\u00b5s","timeout":null,"interval":5}`:  {Pause: time.Microsecond, Interval: 5},
		`{"body":"\"pause\":\"1s\"}\\","pause":"2s"}`:            {Body: `"pause":"1s"}\`, Pause: 2 * time.Second},
		`{"new":[{"pause":"x"},[],{},-1e3],"command":["1s",""]}`: {Command: []string{"1s", ""}},
	} {
		var got model.Check
		if err := operations.UnmarshalCheck([]byte(document), &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s = %+v, %v; want %+v", document, got, err, want)
		}
	}
	for _, document := range []string{``, `{"pause":"1s`, `{"pause":"soon"}`, `{"pause":["1s"]}`} {
		if operations.UnmarshalCheck([]byte(document), new(model.Check)) == nil {
			t.Errorf("%s was accepted", document)
		}
	}
}

func TestWire_BuildsNoTreeOfAssignments(t *testing.T) {
	services := strings.Repeat(`{"id":"svc-1","name":"api","port":80,"checks":[{"name":"up"}],"runtime":{}},`, 200)
	document := []byte(`{"instances":[{"services":[` + services + `{}]}]}`)
	plain := testing.AllocsPerRun(3, func() { _ = json.Unmarshal(document, new(model.Assignments)) })
	got := testing.AllocsPerRun(3, func() {
		if err := operations.UnmarshalAssignments(document, new(model.Assignments)); err != nil {
			t.Fatal(err)
		}
	})
	if got > 2*plain {
		t.Errorf("%.0f allocations, want at most twice the %.0f of encoding/json", got, plain)
	}
}

// Whatever encoding/json reads as a check has no durations as text, and must arrive unchanged.
func FuzzWire(f *testing.F) {
	f.Add([]byte(`{"name": "a\"\\", "interval": 5, "headers": [{"name": "b"}], "other": [true, null]}`))
	f.Add([]byte(`{"pause": "1s"}`))
	f.Fuzz(func(t *testing.T, document []byte) {
		var got, want model.Check
		err := operations.UnmarshalCheck(document, &got)
		if json.Unmarshal(document, &want) != nil {
			return
		}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s = %+v, %v; want %+v", document, got, err, want)
		}
	})
}
