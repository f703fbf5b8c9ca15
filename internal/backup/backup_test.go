package backup_test

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/model"
)

// written is a backup with two files.
func written(t *testing.T) []byte {
	t.Helper()
	var out bytes.Buffer
	w, err := backup.NewWriter(&out, backup.Manifest{Version: "1.2.3", Nodes: 7, CreatedAt: time.Unix(1e9, 0)})
	if err != nil {
		t.Fatal(err)
	}
	big := strings.Repeat("0123456789abcdef", 1<<14)
	for name, text := range map[string]string{"muster.db": big, "images/a.tar.zst": "image"} {
		if err := w.Add(name, int64(len(text)), strings.NewReader(text)); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func TestRead_ReturnsWhatWasWritten(t *testing.T) {
	sizes := map[string]int64{}
	m, err := backup.Read(bytes.NewReader(written(t)), func(_ *backup.Manifest, f backup.File) error {
		n, err := io.Copy(io.Discard, f.Content)
		sizes[f.Name] = n
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if m.Nodes != 7 || m.Format != backup.Format || sizes["muster.db"] != 1<<18 || sizes["images/a.tar.zst"] != 5 {
		t.Errorf("got %+v with %v", m, sizes)
	}
}

func TestRead_RefusesWhatIsNotWhole(t *testing.T) {
	whole := written(t)
	for cut := 0; cut < len(whole); cut += 11 {
		if _, err := backup.Read(bytes.NewReader(whole[:cut]), nil); model.CodeOf(err) != model.Invalid {
			t.Fatalf("%d of %d bytes: %v", cut, len(whole), err)
		}
	}
	for at := 0; at < len(whole); at += 11 {
		changed := slices.Clone(whole)
		changed[at] ^= 0x10
		if _, err := backup.Read(bytes.NewReader(changed), nil); err == nil {
			t.Errorf("nobody noticed that byte %d of %d was changed", at, len(whole))
		}
	}
	if _, err := backup.Read(bytes.NewReader(append(slices.Clone(whole), "more"...)), nil); model.CodeOf(err) != model.Invalid {
		t.Errorf("with more behind it: %v", err)
	}
	if _, err := backup.Read(strings.NewReader("a text"), nil); model.CodeOf(err) != model.Invalid || !strings.Contains(err.Error(), "not a backup") {
		t.Errorf("a text: %v", err)
	}
}

func TestRead_TellsWhoseErrorItIs(t *testing.T) {
	full, unplugged := errors.New("the disk is full"), errors.New("the network is gone")
	whole := written(t)
	_, err := backup.Read(bytes.NewReader(whole), func(*backup.Manifest, backup.File) error { return full })
	if !errors.Is(err, full) {
		t.Errorf("got %v", err)
	}
	_, err = backup.Read(io.MultiReader(bytes.NewReader(whole[:100]), broken{unplugged}), nil)
	if !errors.Is(err, unplugged) {
		t.Errorf("got %v", err)
	}
}

type broken struct{ err error }

func (b broken) Read([]byte) (int, error) { return 0, b.err }
