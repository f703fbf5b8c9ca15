package pid1_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/agent/internal/pid1"
)

// Running instances keep their muster-init, so these bytes must not change.
func TestMessages_KeepTheirBytes(t *testing.T) {
	request := pid1.Request{Kind: pid1.Service, StopSignal: 3, Files: 6, Terminal: true}
	if got, ok := pid1.ParseRequest([]byte("s\x03\x06\x01")); !ok || got != request || string(got.Bytes()) != "s\x03\x06\x01" {
		t.Errorf("request: %+v", got)
	}
	exit := pid1.Exit{Status: 7 << 8, Stopping: true}
	if got, ok := pid1.ParseExit([]byte("\x00\x07\x00\x00\x01\x00")); !ok || got != exit || got.Bytes()[1] != 7 {
		t.Errorf("exit: %+v", got)
	}
	order := pid1.Order{Path: "/a", Dir: "/", Args: []string{"a", ""}, IDs: []uint32{1, 2}}
	if got := strings.ReplaceAll(string(order.Bytes()), "\x00", "|"); got != "/a|/|2|a||0|2|1|2" {
		t.Errorf("order: %s", got)
	}
}

func FuzzParseOrder(f *testing.F) {
	f.Add(pid1.Order{Path: "/a", Args: []string{"a", "", "b\n"}, Env: []string{"A=1"}, IDs: []uint32{0, 0, 4e9}}.Bytes())
	f.Add([]byte("a\x00b\x009\x00c"))
	f.Fuzz(func(t *testing.T, text []byte) {
		o, err := pid1.ParseOrder(text)
		if err != nil {
			return
		}
		again, err := pid1.ParseOrder(o.Bytes())
		if err != nil || !slices.Equal(again.Args, o.Args) || !slices.Equal(again.Env, o.Env) || !slices.Equal(again.IDs, o.IDs) {
			t.Errorf("%+v became %+v, %v", o, again, err)
		}
	})
}
