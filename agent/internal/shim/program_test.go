package shim_test

import (
	"crypto/sha256"
	"debug/elf"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/shim"
)

func TestPrograms_AreCurrentAndStatic(t *testing.T) {
	for _, program := range []string{"../pid1/program/muster-init", "program/muster-shim"} {
		sums, err := os.ReadFile(filepath.Dir(program) + "/source")
		if len(sums) == 0 {
			t.Fatalf("%s has no list of its source: %v", program, err)
		}
		for line := range strings.Lines(string(sums)) {
			sum, path, _ := strings.Cut(strings.TrimSpace(line), "  ")
			if text, err := os.ReadFile("../../../" + path); fmt.Sprintf("%x", sha256.Sum256(text)) != sum {
				t.Errorf("%s was built from another %s (%v): run internal/build/pid1.sh", program, path, err)
			}
		}
		for architecture, machine := range map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64} {
			f, err := elf.Open(program + "." + architecture)
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			isLoader := func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP }
			if f.Machine != machine || slices.ContainsFunc(f.Progs, isLoader) {
				t.Errorf("%s.%s is for %s, or needs a loader", program, architecture, f.Machine)
			}
		}
	}
}

func TestConsole_KeepsWhatDriversPromise(t *testing.T) {
	if shim.ConsoleKeep < driver.LogKept {
		t.Errorf("a log keeps %d bytes, want %d", shim.ConsoleKeep, driver.LogKept)
	}
}
