package deptest_test

import (
	"go/ast"
	"regexp"
	"strings"
	"testing"
)

// retiredWords has the manual's term for each word that messages no longer use. Words with a second, right meaning,
// such as host and place, are listed only in phrases that have just the wrong one.
var retiredWords = map[string]string{
	`host paths?|local paths`:                  "bind mount",
	`file trees?`:                              "system image",
	`former`:                                   "previous",
	`under way`:                                "in progress",
	`(make|no|has|free|add|lack of) room`:      "capacity or disk space",
	`the host %[sq]|answers? for hosts`:        "domain",
	`backup (place|target)s?`:                  "backup destination",
	`the brake (holds|does not hold)`:          "partition protection",
	`closed projects?`:                         "private",
	`this program`:                             "this binary",
	`this registry did`:                        "this server",
	`ended with status`:                        "exited",
	`follows (no|its) tags|cannot follow tags`: "automatic updates",
}

// vocabularyCheck has the manual's term for each pattern of retiredWords.
type vocabularyCheck map[*regexp.Regexp]string

func newVocabularyCheck() vocabularyCheck {
	check := vocabularyCheck{}
	for words, term := range retiredWords {
		check[regexp.MustCompile(`(?:^|[ (])(`+words+`)\b`)] = term
	}
	return check
}

// findings names the retired words in the strings of a Go file. A single word is a key, and no message.
func (c vocabularyCheck) findings(file *ast.File) (found []string) {
	ast.Inspect(file, func(n ast.Node) bool {
		e, _ := n.(ast.Expr)
		text := strings.ToLower(strings.ReplaceAll(wordingCheck{}.textOf(file, e), "\n", " "))
		if !strings.Contains(text, " ") {
			return true
		}
		for pattern, term := range c {
			if m := pattern.FindStringSubmatch(text); m != nil {
				found = append(found, `"`+m[1]+`": write `+term)
			}
		}
		return true
	})
	return found
}

func TestVocabulary_MessagesUseTheManualsTerms(t *testing.T) {
	exempt := regexp.MustCompile(`_test\.go$|test/|/fixture/|^internal/build/|^model/older_text\.go$`)
	check := newVocabularyCheck()
	eachFile(t, func(path string, data []byte) {
		if !isHandWritten(path, data) || exempt.MatchString(path) {
			return
		}
		for _, finding := range check.findings(wordingCheck{}.parse(t, path, data)) {
			t.Errorf("%s says %s", path, finding)
		}
	})
}

func TestVocabulary_EachFormIsFound(t *testing.T) {
	check := newVocabularyCheck()
	for text, want := range map[string]bool{
		`"Make room"`:                 true,
		`"the host " + "path " + x`:   true,
		"`it is under\nway`":          true,
		`"use --allow-host-path"`:     false,
		`"former" // the former name`: false,
	} {
		file := wordingCheck{}.parse(t, "x.go", "package x\nvar _ = "+text)
		if found := len(check.findings(file)) > 0; found != want {
			t.Errorf("%s: found is %v", text, found)
		}
	}
}
