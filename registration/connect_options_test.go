package registration_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// A URL is a list of servers, each with any scheme of NATS or with none.
func TestConnectOptions_AcceptEachFormOfURL(t *testing.T) {
	credentials := filepath.Join(t.TempDir(), "user.creds")
	writeFile(t, credentials, "")
	for name, opts := range map[string]registration.ConnectOptions{
		"no URL":                 {},
		"hosts without a scheme": {URL: "10.0.0.1:4222, nats.example"},
		"each scheme":            {URL: "nats://a,tls://b,ws://c,wss://d", Credentials: credentials},
	} {
		if err := opts.Validate(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// Options that can never connect are refused before any attempt. The error begins with the name of the setting.
func TestConnectOptions_RefuseWhatCanNeverConnect(t *testing.T) {
	missingFile := filepath.Join(t.TempDir(), "missing.creds")
	for _, test := range []struct {
		name       string
		opts       registration.ConnectOptions
		wantPrefix string
	}{
		{
			name:       "a scheme that is not of NATS",
			opts:       registration.ConnectOptions{URL: "nats://a,http://b"},
			wantPrefix: `nats-url: "http" is not a NATS scheme`,
		},
		{
			name:       "a missing file of credentials",
			opts:       registration.ConnectOptions{Credentials: missingFile},
			wantPrefix: "nats-creds: open " + missingFile + ": no such file",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			err := test.opts.Validate()

			wantErrorCode(t, err, model.Invalid)
			if err != nil && !strings.HasPrefix(err.Error(), test.wantPrefix) {
				t.Errorf("error = %v, want it to begin with %q", err, test.wantPrefix)
			}
		})
	}
}
