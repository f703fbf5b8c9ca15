package cli

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/internal/units"
	"github.com/muster-cloud/muster/model"
)

// readCheck reads the value of --check, such as `kind=http path=/healthz interval=5s`.
func readCheck(text string) (model.Check, error) {
	var c model.Check
	err := readKeyValues("--check", text, []keySetter{
		{"kind", wordKey(&c.Kind,
			model.HTTPCheck, model.TCPCheck, model.ExecCheck, model.TTLCheck, model.HealthCheck)},
		{"name", textKey(&c.Name)},
		{"command", func(value string) (err error) {
			if value == bareValue {
				return usageError("the value is missing")
			}
			c.Command, err = splitWords(value, " \t\n")
			return err
		}},
		{"port", numberKey(&c.Port)},
		{"path", textKey(&c.Path)},
		{"tls", switchKey(&c.TLS)},
		{"skip-verify", switchKey(&c.SkipVerify)},
		{"status", numberKey(&c.Status)},
		{"body", textKey(&c.Body)},
		{"interval", durationKey(&c.Interval)},
		{"timeout", durationKey(&c.Timeout)},
		{"tries", numberKey(&c.Tries)},
		{"pause", delayKey(&c.Pause)},
		{"initial-delay", delayKey(&c.InitialDelay)},
		{"start-period", delayKey(&c.StartPeriod)},
		{"fail-after", numberKey(&c.FailAfter)},
		{"pass-after", numberKey(&c.PassAfter)},
	}, nil)
	switch {
	case err != nil:
		return c, err
	case c.Kind == "":
		return c, usageError("--check %s: kind is missing; use kind=http, kind=tcp, kind=exec or kind=ttl", quote(text))
	case c.Name == "":
		c.Name = strings.ToLower(string(c.Kind))
	}
	return c, nil
}

// delayKey is like durationKey, but accepts zero.
func delayKey(to *time.Duration) func(string) error {
	return func(value string) (err error) {
		*to, err = units.Duration(value)
		return err
	}
}

// readRegistration reads the value of --register, such as `cluster=main,protocol=http`.
func readRegistration(text string) (model.RegistrationSpec, error) {
	r := model.RegistrationSpec{Annotations: model.Map{}}
	port, priority := 0, 0
	err := readKeyValues("--register", text, []keySetter{
		{"cluster", textKey(&r.Cluster)},
		{"protocol", textKey(&r.Protocol)},
		{"service", textKey(&r.Service)},
		{"address", textKey(&r.Address)},
		{"port", numberKey(&port)},
		{"priority", numberKey(&priority)},
		{"ttl", func(value string) error {
			r.TTL = new(time.Duration)
			if strings.EqualFold(value, "never") {
				*r.TTL = model.RegistrationTTLForever
				return nil
			}
			return durationKey(r.TTL)(value)
		}},
	}, func(key, value string) bool {
		name, ok := strings.CutPrefix(key, "annotation.")
		if ok && name != "" {
			r.Annotations[name] = value
		}
		return ok && name != ""
	})
	switch {
	case err != nil:
		return r, err
	case r.Cluster == "" || r.Protocol == "":
		return r, usageError(
			"--register %s: cluster or protocol is missing; write for example cluster=main,protocol=http", quote(text))
	}
	if port != 0 {
		r.Port = &port
	}
	if priority != 0 {
		r.Priority = &priority
	}
	return r, nil
}

const checkLong = `Report the result of a service's check of kind TTL. If no report arrives within the
check's interval, the check becomes CRITICAL. STATUS is ok, warning, critical or
unknown, or the exit code of a Nagios plugin, 0 to 3.

This needs an access key with the role REGISTRAR, OPERATOR or ADMIN.`

const checkExamples = `  muster service check svc-1 heartbeat ok
  muster service check svc-1 backup warning --message 'the last one is 26 h old'
  check_disk -w 10% -c 5% /; muster service check svc-1 disk $?`

func (a *app) serviceCheckCommand() *cobra.Command {
	var message string
	c := &cobra.Command{
		Use:     "check SERVICE CHECK STATUS",
		Short:   "Report the result of a service's TTL check",
		Long:    checkLong,
		Example: checkExamples,
		Args:    exactly(3, "a service's id, a check's name, and a status"),
		RunE: func(c *cobra.Command, args []string) error {
			status, err := checkStatus(args[2])
			if err != nil {
				return err
			}
			api, err := a.connect()
			if err != nil {
				return err
			}
			_, err = api.ReportCheck(c.Context(), model.ReportCheckInput{
				ServiceID: model.ServiceID(args[0]), Check: args[1], Status: status, Output: message,
			})
			return err
		},
	}
	c.Flags().StringVarP(&message, "message", "m", "", "`TEXT` that explains the status")
	return c
}

// checkStatus parses a status or the exit code of a Nagios plugin.
func checkStatus(word string) (model.CheckStatus, error) {
	statuses := []model.CheckStatus{model.CheckOK, model.CheckWarning, model.CheckCritical, model.CheckUnknown}
	if len(word) == 1 && word[0] >= '0' && int(word[0]-'0') < len(statuses) {
		return statuses[word[0]-'0'], nil
	}
	status, ok := oneWord(word, statuses)
	if !ok {
		return "", usageError("%s is not a status; use %s, or 0 to 3", quote(word), listed(lowered(statuses), "or"))
	}
	return status, nil
}
