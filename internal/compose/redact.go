package compose

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/internal/compose/composefile"
	"github.com/muster-cloud/muster/internal/text/lazy"
	"github.com/muster-cloud/muster/model"
)

var (
	appField = lazy.Regexp(`^(?:update\.)?apps\[(\d+)\]\.?(?:app\.)?(.*)`)
	// confidentialName matches the variables whose values are hidden in the output of programs.
	confidentialName = lazy.Regexp(`(?i)pass|.pwd|secret|token|key|salt|credential|dsn|_ur[il]`)
)

// Refusal is a finding as an error. The results of ExplainError wrap one if they name a line.
type Refusal composefile.Finding

func (r Refusal) Error() string {
	return composefile.Finding(r).Place() + ": " + strings.TrimPrefix(r.Key+": "+r.Message, ": ")
}

// ServiceOf returns the service to which an error of planProject or applyProject refers, or nil.
func (p *Project) ServiceOf(err error) *Service {
	if known, ok := errors.AsType[*model.Error](err); ok {
		if parts := appField().FindStringSubmatch(known.Field); parts != nil {
			if i, _ := strconv.Atoi(parts[1]); i < len(p.Services) {
				return p.Services[i]
			}
		}
	}
	return nil
}

// ExplainError gives an error of planProject or applyProject the file and the line of its cause.
func (p *Project) ExplainError(err error) error {
	if known, ok := errors.AsType[*model.Error](err); ok && p.ServiceOf(err) != nil {
		return p.ServiceOf(err).ExplainError(appField().FindStringSubmatch(known.Field)[2], err)
	}
	return p.explainJobError(err)
}

// ExplainError gives an error about a field of the app the file and the line of its key. It keeps code and details.
func (s *Service) ExplainError(field string, err error) error {
	known, ok := errors.AsType[*model.Error](err)
	if !ok {
		return err
	}
	message := strings.TrimPrefix(strings.TrimPrefix(messageOf(err), s.App.Name+": "), field+": ")
	f := s.project.Files.Describe(composefile.Refused, s.keyOf(field), s.project.HideSecrets(message))
	explained := model.Errorf(known.Code, "%w", Refusal(f))
	explained.Details = known.Details
	return explained
}

// variablesOf returns the variables that are substituted in the keys of a setting.
func (s *Service) variablesOf(setting string) map[string]string {
	all := map[string]string{}
	for _, at := range s.keysOf(setting) {
		maps.Copy(all, s.project.Files.Variables(at))
	}
	return all
}

// Hide replaces by ${NAME} the values of the variables from which a setting of the app comes. A single digit
// stays, because it would also match in addresses and versions.
func (s *Service) Hide(setting, text string) string {
	variables := s.variablesOf(setting)
	maps.DeleteFunc(variables, func(_, value string) bool { return len(value) == 1 && "0" <= value && value <= "9" })
	return composefile.HideValues(text, variables)
}

// HideChanges removes from a plan the values that may come from variables, now or in an earlier version of the file.
func (p *Project) HideChanges(plan *model.ProjectPlan) {
	freeText := []string{
		"command", "checks", "labels", "beforeDeploy", "beforeBackup", "afterBackup", "postStart", "preStop",
	}
	for _, app := range plan.Apps {
		s := p.Service(app.Name)
		for i, h := range orZero(app.Plan).NewHosts {
			if s != nil {
				app.Plan.NewHosts[i].Host = s.Hide("hosts", h.Host)
			}
		}
		for i, c := range orZero(app.Plan).Changes {
			setting := settingField().FindStringSubmatch(c.Field)[1]
			if s != nil && !slices.Contains(freeText, setting) && len(s.variablesOf(setting)) == 0 {
				continue
			}
			if s != nil && c.Field == "image" && !s.readsConfidential(setting) { // a tag is often a variable
				continue
			}
			switch {
			case c.From == "":
				c.To = "(a value)"
			case c.To == "":
				c.From = "(a value)"
			default:
				c.From, c.To = "(a value)", "(another value)"
			}
			app.Plan.Changes[i] = c
		}
	}
}

// readsConfidential reports whether a setting has a variable that is named like a secret.
func (s *Service) readsConfidential(setting string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(s.variablesOf(setting))), confidentialName().MatchString)
}

// HideSecrets removes secrets, and variables that are named like one, from a text that a program may have written.
func (p *Project) HideSecrets(text string) string {
	const shortest = 4
	values := map[string]bool{}
	addConfidential := func(variables map[string]string) {
		for name, value := range variables {
			values[value] = values[value] || confidentialName().MatchString(name)
		}
	}
	addConfidential(p.spec.Environment)
	for _, s := range p.Services {
		addConfidential(s.App.Env)
		for _, secret := range s.App.Runtime.Secrets {
			values[strings.TrimSpace(string(secret.Value))] = true
		}
	}
	for _, value := range slices.SortedFunc(maps.Keys(values), func(a, b string) int { return len(b) - len(a) }) {
		// To hide a well-known name would reveal that it is the password.
		if values[value] && len(value) >= shortest && value != p.spec.Name && p.Service(value) == nil {
			text = strings.ReplaceAll(text, value, "***")
		}
	}
	return text
}
