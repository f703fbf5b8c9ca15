package spec

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/cli/internal/output"
	"github.com/muster-cloud/muster/model"
)

// LacksKind reports whether a value of --check has named no kind, and so stands for a change of another check.
func LacksKind(check model.Check) bool { return check.Kind == "" }

// EditChecks applies values of --check without a kind to the stored checks of a service. Each value overwrites only its
// own keys. If there are several checks, the key name selects one. Otherwise that key renames the only check.
func EditChecks(stored []model.Check, texts []string) ([]model.Check, error) {
	if len(stored) == 0 {
		return nil, exit.UsageError("--check: the service has no check to change; add one with a kind, such as kind=tcp")
	}
	if len(stored) == 1 && len(texts) > 1 {
		return nil, exit.UsageError("--check: the service has only one check; give all of its keys in one --check, " +
			"or give each --check a kind to replace the list")
	}
	edited := slices.Clone(stored)
	for _, text := range texts {
		k, err := selectCheck(stored, text)
		if err != nil {
			return nil, err
		}
		if edited[k], err = overwriteKeys(edited[k], text); err != nil {
			return nil, err
		}
	}
	return edited, nil
}

// selectCheck returns the position of the check that a value of --check changes.
func selectCheck(stored []model.Check, text string) (int, error) {
	given, err := parseCheckKeys(text)
	if err != nil || len(stored) == 1 {
		return 0, err
	}
	var choices []string
	for k, check := range stored {
		if check.Name == given.Name {
			return k, nil
		}
		choices = append(choices, "name="+check.Name)
	}
	return 0, exit.UsageError("--check %s: the service has %d checks; select one with %s",
		output.Quote(text), len(stored), output.JoinWords(choices, "or"))
}

// overwriteKeys returns a copy of a check with the keys of a value of --check.
func overwriteKeys(check model.Check, text string) (model.Check, error) {
	given, err := parseCheckKeys(text)
	if err != nil {
		return check, err
	}
	check = withoutDefaultTimeout(check)
	check.JSON = maps.Clone(check.JSON)
	check.Headers = slices.DeleteFunc(slices.Clone(check.Headers), func(header model.CheckHeader) bool {
		return hasHeader(given, header.Name)
	})
	if given.Status != 0 || len(given.Statuses) > 0 { // these two are forms of one setting
		check.Status, check.Statuses = 0, nil
	}
	err = readCheckKeys(&check, text)
	return check, err
}

// withoutDefaultTimeout clears a timeout that has its default, which depends on the interval.
func withoutDefaultTimeout(check model.Check) model.Check {
	cleared := check
	cleared.Timeout = 0
	if cleared.WithDefaults().Timeout == check.Timeout {
		return cleared
	}
	return check
}

func hasHeader(check model.Check, name string) bool {
	return slices.ContainsFunc(check.Headers, func(h model.CheckHeader) bool { return strings.EqualFold(h.Name, name) })
}

// DescribeDropped says what the stored checks of a service lose when values of --check with a kind replace them. It
// returns one phrase for each check that loses something, such as "path and body from the check http". A key that the
// values set to something else is changed, and does not count as dropped.
func DescribeDropped(stored []model.Check, texts []string) (phrases []string, err error) {
	next := make([]model.Check, len(texts))
	for k, text := range texts {
		if next[k], err = ParseCheck(text); err != nil {
			return nil, err
		}
	}
	successors := pairChecks(stored, next)
	for _, check := range stored {
		k, hasSuccessor := successors[check.Name]
		if !hasSuccessor {
			phrases = append(phrases, describeWholeCheck(check))
			continue
		}
		edited, err := overwriteKeys(check, texts[k])
		if err != nil {
			return nil, err
		}
		if keys := differingKeys(edited, next[k]); len(keys) > 0 {
			phrases = append(phrases, output.JoinWords(keys, "and")+" from the check "+check.Name)
		}
	}
	return phrases, nil
}

// pairChecks returns the position of each stored check's successor, by the name of the stored check. A successor has
// the same kind, and preferably the same name.
func pairChecks(stored, next []model.Check) map[string]int {
	successors, isTaken := map[string]int{}, map[int]bool{}
	for _, needsName := range []bool{true, false} {
		for _, check := range stored {
			for k, candidate := range next {
				_, isPaired := successors[check.Name]
				nameFits := !needsName || candidate.Name == check.Name
				if !isPaired && !isTaken[k] && nameFits && candidate.Kind == check.Kind {
					successors[check.Name], isTaken[k] = k, true
				}
			}
		}
	}
	return successors
}

func describeWholeCheck(check model.Check) string {
	keys := differingKeys(check, model.Check{Name: check.Name, Kind: check.Kind})
	if len(keys) == 0 {
		return "the check " + check.Name
	}
	return "the check " + check.Name + ", with its " + output.JoinWords(keys, "and")
}

// differingKeys returns the keys of --check for the settings that a check has, and that a plainer check lacks.
func differingKeys(check, plain model.Check) (keys []string) {
	check, plain = check.WithDefaults(), plain.WithDefaults()
	check, plain = withoutDefaultTimeout(check), withoutDefaultTimeout(plain)
	if len(check.Command) == 0 { // the API returns an empty list, and the parser of --check leaves nil
		check.Command = nil
	}
	for _, rule := range model.CheckKeys() {
		isNamed := strings.HasSuffix(rule.Key, ".")
		isSame := reflect.DeepEqual(checkField(&check, rule), checkField(&plain, rule))
		if !isNamed && !isSame {
			keys = append(keys, rule.Key)
		}
	}
	for _, header := range check.Headers {
		if hasHeader(plain, header.Name) {
			continue
		}
		prefix := "header."
		if header.Secret != "" {
			prefix = "secret-header."
		}
		keys = append(keys, prefix+header.Name)
	}
	for _, path := range slices.Sorted(maps.Keys(check.JSON)) {
		if _, isKept := plain.JSON[path]; !isKept {
			keys = append(keys, "json."+path)
		}
	}
	return keys
}
