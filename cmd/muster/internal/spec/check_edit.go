package spec

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/phrase"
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
	check = check.WithoutDefaultTimeout()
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

func hasHeader(check model.Check, name string) bool {
	return slices.ContainsFunc(check.Headers, func(h model.CheckHeader) bool { return strings.EqualFold(h.Name, name) })
}

// FormatCheck writes a check with the keys of --check, except those that have their defaults. It hides the values of
// headers, bodies and JSON fields, which may hold tokens.
func FormatCheck(check model.Check) string {
	kind := strings.ToLower(string(check.Kind))
	check = check.WithDefaults().WithoutDefaultTimeout()
	defaults := model.Check{Name: kind, Kind: check.Kind}.WithDefaults().WithoutDefaultTimeout()
	keys := []string{"kind=" + kind}
	for _, rule := range model.CheckKeys() {
		value := fmt.Sprint(reflect.ValueOf(checkField(&check, rule)).Elem())
		isDefault := value == fmt.Sprint(reflect.ValueOf(checkField(&defaults, rule)).Elem())
		switch {
		case isDefault, strings.HasSuffix(rule.Key, "."):
		case strings.HasSuffix(rule.Key, "body"):
			keys = append(keys, rule.Key+"=…")
		case rule.Key == "command":
			keys = append(keys, "command="+phrase.Words(check.Command))
		case rule.Key == "statuses":
			keys = append(keys, "statuses="+strings.Join(check.Statuses, ","))
		default:
			keys = append(keys, rule.Key+"="+phrase.ShortDuration(value))
		}
	}
	for _, header := range check.Headers {
		if header.Secret != "" {
			keys = append(keys, "secret-header."+header.Name+"="+header.Secret)
		} else {
			keys = append(keys, "header."+header.Name+"=…")
		}
	}
	for _, path := range slices.Sorted(maps.Keys(check.JSON)) {
		keys = append(keys, "json."+path+"=…")
	}
	return strings.Join(keys, ",")
}
