package compose

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/routing"
	"github.com/muster-cloud/muster/internal/units"
	"github.com/muster-cloud/muster/model"
)

// translateExtension reads x-muster. Package composefile has refused unknown keys.
func (s *Service) translateExtension() {
	app := &s.App
	var hosts []any
	var jobs map[string]any
	secretEnv := model.Map{}
	s.decodeKeys(s.key("x-muster"), s.spec.Extensions["x-muster"], map[string]any{
		"hosts":            &hosts,
		"jobs":             &jobs,
		"node":             &app.NodeID,
		"selector":         app.NodeSelector,
		"secret_env":       secretEnv,
		"exclusive":        &app.Exclusive,
		"before_deploy":    command{&app.BeforeDeploy},
		"stable_for":       &app.StableFor,
		"drain_for":        &app.DrainFor,
		"deadline":         &app.Deadline,
		"alerts":           &app.Alerts,
		"alert_after":      &app.AlertAfter,
		"backup_every":     &app.BackupEvery,
		"backup_keep":      &app.BackupKeep,
		"backup_keep_days": &app.BackupKeepDays,
		"backup_pause":     &app.BackupPause,
		"before_backup":    command{&app.BeforeBackup},
		"after_backup":     command{&app.AfterBackup},
		"verify_every":     &app.VerifyEvery,
	})
	s.translateSecretEnv(secretEnv)
	s.translateJobs(jobs)
	for _, entry := range hosts {
		s.translateHost(entry)
	}
}

func (s *Service) translateHost(entry any) {
	fields, isMapping := entry.(map[string]any)
	if !isMapping {
		fields = map[string]any{"host": entry}
	}
	var h model.HostInput
	var name, protocol *string
	at := s.key("x-muster", "hosts", fmt.Sprint(fields["host"]))
	s.decodeKeys(at, fields, map[string]any{
		"host":        &name,
		"port":        &h.Port,
		"protocol":    &protocol,
		"strip_path":  &h.StripPath,
		"redirect_to": &h.RedirectTo,
		"allow_http":  &h.AllowHTTP,
		"logins":      &h.Logins,
		"allow_from":  &h.AllowFrom,
	})
	h.Host = orZero(name)
	h.Protocol = unlessZero(model.HostProtocol(strings.ToUpper(orZero(protocol))))
	if err := checkHost(h); err != nil {
		s.refuse(at, "%s", messageOf(err))
		return
	}
	s.AddHost(h)
}

// AddHost gives the service a host that the user has named. The withheld paths below it that have a login or a list of
// addresses are published with it, because it would serve them without.
func (s *Service) AddHost(h model.HostInput) {
	if name, prefix, err := routing.ParseHost(h.Host); err == nil {
		h.Host = name + prefix
	}
	s.mergeHost(h)
	for _, other := range s.project.Services {
		for _, below := range other.withheld {
			if isProtected(below) && strings.HasPrefix(below.Host, h.Host+"/") {
				other.mergeHost(model.HostInput{Host: below.Host, Pinned: h.Pinned})
			}
		}
	}
}

func isProtected(h model.HostInput) bool { return len(h.Logins)+len(h.AllowFrom) > 0 }

// mergeHost adds a host. What h leaves open comes from the same host in the file, also a withheld one.
func (s *Service) mergeHost(h model.HostInput) {
	isSame := func(other model.HostInput) bool { return other.Host == h.Host }
	for _, other := range slices.Concat(s.App.Hosts, s.withheld) {
		if !isSame(other) {
			continue
		}
		h.Port = cmp.Or(h.Port, other.Port)
		h.Protocol = cmp.Or(h.Protocol, other.Protocol)
		h.StripPath = cmp.Or(h.StripPath, other.StripPath)
		h.RedirectTo = cmp.Or(h.RedirectTo, other.RedirectTo)
		h.AllowHTTP = cmp.Or(h.AllowHTTP, other.AllowHTTP)
		if h.Logins == nil {
			h.Logins = other.Logins
		}
		if h.AllowFrom == nil {
			h.AllowFrom = other.AllowFrom
		}
	}
	s.App.Hosts = append(slices.DeleteFunc(s.App.Hosts, isSame), h)
}

// command is a list of words, or a text for the shell.
type command struct{ words *[]string }

func (s *Service) decodeKeys(at keyPath, value any, targets map[string]any) {
	fields, ok := value.(map[string]any)
	if !ok && value != nil {
		s.refuse(at, "it must be a mapping")
	}
	for key, field := range fields {
		if field == nil || strings.HasPrefix(key, "x-") {
			continue
		}
		if expected, ok := decodeValue(field, targets[key]); !ok {
			s.refuse(at.To(key), "it must be %s", expected)
		}
	}
}

// decodeValue stores a value. After substitution, numbers and truth values are text.
func decodeValue(value, target any) (expected string, ok bool) {
	text := fmt.Sprint(value)
	list, isList := value.([]any)
	if !isList {
		list = []any{value}
	}
	switch target := target.(type) {
	case **string:
		*target = &text
		return "text", !isNested(value)
	case **int:
		n, err := strconv.Atoi(text)
		return "a whole number", store(target, n, err)
	case **bool:
		on, err := units.Bool(text)
		return "true or false", store(target, on, err)
	case **time.Duration:
		d, err := units.Duration(text)
		return "a duration, such as 30s or 1h", store(target, d, err)
	case *map[string]any:
		*target, ok = value.(map[string]any)
		return "a mapping", ok
	case *[]any:
		*target = list
		return "", true
	case *[]string:
		*target = []string{}
		for _, element := range list {
			*target = append(*target, fmt.Sprint(element))
		}
		return "a list of texts", !slices.ContainsFunc(list, isNested)
	case command:
		if !isList {
			list = []any{"/bin/sh", "-c", value}
		}
		return decodeValue(list, target.words)
	case model.Map:
		fields, ok := value.(map[string]any)
		for key, field := range fields {
			target[key] = fmt.Sprint(field)
			ok = ok && !isNested(field)
		}
		return "a mapping of texts", ok
	}
	return "a key of x-muster", false
}

func store[T any](target **T, value T, err error) bool {
	if err == nil {
		*target = &value
	}
	return err == nil
}

// isNested reports whether a value is a list, a mapping or null.
func isNested(value any) bool {
	switch value.(type) {
	case []any, map[string]any, nil:
		return true
	}
	return false
}

// checkHost refuses what a server would refuse of a host, except for its logins and its redirect.
func checkHost(h model.HostInput) error {
	for _, text := range h.AllowFrom {
		if _, _, err := net.ParseCIDR(text); err != nil && net.ParseIP(text) == nil {
			return errors.New("allow_from takes IP addresses and networks, such as 192.0.2.0/24")
		}
	}
	protocols := []model.HostProtocol{"", model.HostHTTP, model.HostH2C, model.HostHTTPS}
	if !slices.Contains(protocols, orZero(h.Protocol)) {
		return errors.New("its protocol has to be http, h2c or https")
	}
	if port := orZero(h.Port); port < 0 || port > math.MaxUint16 {
		return errors.New("its port has to be between 1 and 65535")
	}
	_, _, err := routing.ParseHost(h.Host)
	return err
}
