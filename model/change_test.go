package model_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/muster-cloud/muster/model"
)

func TestCursor_RoundTrip(t *testing.T) {
	hex := rapid.StringMatching(`[0-9a-f]{16}`)
	rapid.Check(t, func(t *rapid.T) {
		c := model.Cursor{Epoch: hex.Draw(t, "epoch"), Position: model.Position{Revision: rapid.Int64Range(1, 1<<62).Draw(t, "revision"), Tag: hex.Draw(t, "tag")}}
		got, err := model.ParseCursor(c.String())
		if err != nil || got != c {
			t.Fatalf("%+v came back as %+v, %v", c, got, err)
		}
	})
}

func TestChange_EncodeAndDecode(t *testing.T) {
	for _, want := range []model.Change{
		{Kind: model.KindNode, Node: &model.Node{Hostname: "a"}},
		{Kind: model.KindInstance, Instance: &model.Instance{Name: "a"}},
		{Kind: model.KindCluster, Condition: &model.Condition{Name: model.Restored}},
		{Kind: model.KindImage, Image: &model.Image{Name: "a"}},
		{Kind: model.KindService, Service: &model.Service{Name: "a"}},
		{Kind: model.KindRegistration, Entry: &model.Entry{Key: "a"}},
		{Kind: model.KindKey, Key: &model.AccessKey{Name: "a"}},
		{Kind: model.KindToken, Token: &model.JoinToken{CreatedBy: "a"}},
		{Kind: "of a newer version"},
	} {
		t.Run(string(want.Kind), func(t *testing.T) {
			if err := want.Encode(); err != nil {
				t.Fatal(err)
			}
			got := model.Change{Kind: want.Kind, Object: want.Object}
			if err := got.Decode(); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("the change has changed (-before +after):\n%s", diff)
			}
		})
	}
}

func TestChange_DecodeLeavesTheFormerObject(t *testing.T) {
	former := &model.Node{Hostname: "a"}
	c := model.Change{Kind: model.KindNode, Node: former, Object: `{"hostname": "b"}`}
	if err := c.Decode(); err != nil {
		t.Fatal(err)
	}
	if former.Hostname != "a" || c.Node.Hostname != "b" {
		t.Errorf("the former node is %q, and the new one %q", former.Hostname, c.Node.Hostname)
	}
}

func TestParseCursor_RefusesWhatItDidNotWrite(t *testing.T) {
	good := model.Cursor{Epoch: "0123456789abcdef", Position: model.Position{Revision: 7, Tag: "fedcba9876543210"}}.String()
	for name, text := range map[string]string{
		"empty": "", "too short": good[:33], "too long": good + "A", "not base64": "!" + good[1:],
		"another version": "Ag" + good[2:], "bits that mean nothing": good[:33] + "_",
	} {
		if c, err := model.ParseCursor(text); model.CodeOf(err) != model.Invalid {
			t.Errorf("%s: %q gave %+v, %v", name, text, c, err)
		}
	}
}

// FuzzParseCursor: what is accepted is written the same again, so that no two
// texts are one place; the rest is INVALID.
func FuzzParseCursor(f *testing.F) {
	for _, c := range []model.Cursor{
		{Epoch: "0123456789abcdef", Position: model.Position{Revision: 7, Tag: "fedcba9876543210"}},
		{Epoch: "0000000000000000", Position: model.Position{Revision: 1<<63 - 1, Tag: "0000000000000000"}},
		{Epoch: "ffffffffffffffff"},
		{},
	} {
		f.Add(c.String())
	}
	f.Add("")
	f.Add("AQAAAAAAAACqAAAAAAAAAAAAAAAAAAAAAQ") // a batch without a revision
	f.Add("AQAAAAAAAACq__________8AAAAAAAAAAQ") // below 0
	f.Add("AQAAAAAAAACqAAAAAAAAAAUAAAAAAAAABR") // bits that mean nothing
	f.Fuzz(func(t *testing.T, text string) {
		c, err := model.ParseCursor(text)
		if err != nil {
			if model.CodeOf(err) != model.Invalid || c != (model.Cursor{}) {
				t.Fatalf("%q gave %+v, %v", text, c, err)
			}
			return
		}
		if again := c.String(); again != text || c.Revision < 0 {
			t.Fatalf("%q is %+v, which is written %q", text, c, again)
		}
	})
}
