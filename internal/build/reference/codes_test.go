package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const declaredCodes = `package stack

// The codes of the problems of disks.
const (
	// Slow: a disk is
	// slow.
	Slow = "SLOW"
)

// Hot is the code of the condition that a node is hot.
const Hot = "HOT"

const (
	Split model.ConditionName = "SPLIT" // servers disagree
	BecauseIdle ReasonCode = "IDLE" // nothing to do
	WarnOld = "OLD" // an old image
	WarnBig = "BIG" // a big image
	WarnLive = "LIVE" // needs a confirmation
	Running Status = "UNLISTED_STATUS"
	variable = "UNLISTED_VARIABLE"
)

func codesOfYes() []string { return []string{WarnBig} }
`

func TestCodes_AppearUnderTheirHeadings(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "new.go"), []byte(declaredCodes), 0o600); err != nil {
		t.Fatal(err)
	}
	source, err := readDeclarations(dir, ".")
	if err != nil {
		t.Fatal(err)
	}
	page, err := source.codeTables()
	if err != nil || strings.Contains(page, "UNLISTED") {
		t.Fatalf("%v:\n%s", err, page)
	}
	for heading, row := range map[string]string{
		problems:          "| `SLOW` | a disk is slow |",
		nodeConditions:    "| `HOT` | a node is hot |",
		clusterConditions: "| `SPLIT` | servers disagree |",
		reasons:           "| `IDLE` | nothing to do |",
		warnings:          "| `OLD` | an old image |",
		confirmations:     "| `BIG` | a big image | `--yes` |\n| `LIVE` |",
	} {
		_, rest, _ := strings.Cut(page, "## "+heading)
		if table, _, _ := strings.Cut(rest, "##"); !strings.Contains(table, row) {
			t.Errorf("%s lacks %s:%s", heading, row, table)
		}
	}
}
