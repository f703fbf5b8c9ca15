package services

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// The rules in this file apply only to what a registration or an update adds to an external service. Validation in
// package model cannot have them, because it does not know the stored service, whose checks must stay valid.

const dnsPort = 53

// withDNSPorts returns the checks of next, in which each new DNS check without a port has port 53 if the port of the
// service is that of a website or of TLS. before is empty for a new service.
func withDNSPorts(before, next *model.Service) []model.Check {
	speaksOtherProtocol := func(check model.Check) bool {
		usesServicePort := check.Port == 0 || check.Port == next.Port
		return usesServicePort && (check.Kind == model.HTTPCheck || check.TLS)
	}
	if !slices.ContainsFunc(next.Checks, speaksOtherProtocol) {
		return next.Checks
	}
	lacksPort := func(check model.Check) bool { return check.Kind == model.DNSCheck && check.Port == 0 }
	checks := slices.Clone(next.Checks)
	for k, check := range checks {
		isStored := slices.ContainsFunc(before.Checks, func(stored model.Check) bool {
			return stored.Name == check.Name && lacksPort(stored)
		})
		if lacksPort(check) && !isStored {
			checks[k].Port = dnsPort
		}
	}
	return checks
}

// checkNewJSONConditions returns INVALID for a JSON condition that next adds, if it is written in the syntax of another
// tool. Such a condition would never pass. before is empty for a new service.
func checkNewJSONConditions(before, next *model.Service) error {
	for k, check := range next.Checks {
		for _, path := range slices.Sorted(maps.Keys(check.JSON)) {
			value := check.JSON[path]
			isStored := slices.ContainsFunc(before.Checks, func(stored model.Check) bool {
				storedValue, exists := stored.JSON[path]
				return exists && storedValue == value
			})
			if isStored {
				continue
			}
			if err := checkJSONCondition(path, value); err != nil {
				return model.ForItem("checks", k, err)
			}
		}
	}
	return nil
}

// The first = of a key on the command line ends its path. So the operator of json.q=<100 arrives in the value, and
// that of json.q<=100 or json.q!=100 in the path.
var (
	comparisonInValue = regexp.MustCompile(`^(?:[<>]=?\s*-?\d[\d.]*$|(?:==?|!=)\s*[^=\s])`)
	comparisonInPath  = regexp.MustCompile(`\s*(?:[<>]\s*(?:-?\d[\d.]*)?|!)$`)
)

func checkJSONCondition(path, value string) error {
	const field = "checks.json"
	if rest, hasRoot := strings.CutPrefix(path, "$."); hasRoot {
		return model.InvalidField(field, "a path begins with the name of a field, without $; write json.%s", rest)
	}
	if comparisonInValue.MatchString(value) || comparisonInPath.MatchString(path) {
		return model.InvalidField(field, "a check has no operators, and only tests whether a field equals a value; "+
			"write json.%s=VALUE", comparisonInPath.ReplaceAllString(path, ""))
	}
	return nil
}
