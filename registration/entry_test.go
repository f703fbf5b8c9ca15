package registration_test

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// ccmExample is an entry with the message that choria-io/ccm writes for it.
type ccmExample struct {
	name      string
	entry     model.Registration
	subject   string
	payload   string
	ttlHeader string // "": none
}

func ccmExamples() []ccmExample {
	return []ccmExample{
		{
			name: "IPv4",
			entry: model.Registration{
				Cluster: "production", Service: "web", Protocol: "http",
				Address: "10.0.0.5", Port: new(8080), Priority: 10, TTL: new(5 * time.Minute),
			},
			subject:   registration.Prefix + ".production.http.web.10_0_0_5.d097567f5aa3133c",
			payload:   `{"cluster":"production","service":"web","protocol":"http","address":"10.0.0.5","port":8080,"priority":10,"ttl":"5m0s"}`,
			ttlHeader: "5m0s",
		},
		{
			name: "IPv6",
			entry: model.Registration{
				Cluster: "production", Service: "web", Protocol: "http",
				Address: "2001:db8::5", Port: new(8080), Priority: 100, TTL: new(90 * time.Second),
			},
			subject:   registration.Prefix + ".production.http.web.2001:db8::5.87752a84dbda8508",
			payload:   `{"cluster":"production","service":"web","protocol":"http","address":"2001:db8::5","port":8080,"priority":100,"ttl":"1m30s"}`,
			ttlHeader: "1m30s",
		},
		{
			name: "no TTL",
			entry: model.Registration{
				Cluster: "production", Service: "db", Protocol: "tcp",
				Address: "10.0.0.6", Port: new(5432), Priority: 100,
			},
			subject: registration.Prefix + ".production.tcp.db.10_0_0_6.79294fce16012986",
			payload: `{"cluster":"production","service":"db","protocol":"tcp","address":"10.0.0.6","port":5432,"priority":100}`,
		},
		{
			name: "never expires",
			entry: model.Registration{
				Cluster: "production", Service: "db", Protocol: "tcp",
				Address: "10.0.0.7", Port: new(5432), Priority: 100, TTL: new(model.RegistrationTTLForever),
			},
			subject:   registration.Prefix + ".production.tcp.db.10_0_0_7.74ba37af85873aad",
			payload:   `{"cluster":"production","service":"db","protocol":"tcp","address":"10.0.0.7","port":5432,"priority":100,"ttl":"never"}`,
			ttlHeader: "never",
		},
		{
			name: "IPv4 in IPv6",
			entry: model.Registration{
				Cluster: "production", Service: "db", Protocol: "tcp",
				Address: "::ffff:10.0.0.7", Port: new(5432), Priority: 100, TTL: new(24 * time.Hour),
			},
			subject:   registration.Prefix + ".production.tcp.db.::ffff:10_0_0_7.4849ab9a3762811d",
			payload:   `{"cluster":"production","service":"db","protocol":"tcp","address":"::ffff:10.0.0.7","port":5432,"priority":100,"ttl":"24h0m0s"}`,
			ttlHeader: "24h0m0s",
		},
		{
			name: "annotations", // on the subject of the first example
			entry: model.Registration{
				Cluster: "production", Service: "web", Protocol: "http",
				Address: "10.0.0.5", Port: new(8080), Priority: 10,
				Annotations: model.Map{"version": "1.2.3", "html": "<a&b>"},
			},
			subject: registration.Prefix + ".production.http.web.10_0_0_5.d097567f5aa3133c",
			payload: `{"cluster":"production","service":"web","protocol":"http","address":"10.0.0.5","port":8080,"priority":10,"annotations":{"html":"\u003ca\u0026b\u003e","version":"1.2.3"}}`,
		},
		{
			name: "no port",
			entry: model.Registration{
				Cluster: "production", Service: "noport", Protocol: "icmp",
				Address: "10.0.0.7", Priority: 255,
			},
			subject: registration.Prefix + ".production.icmp.noport.10_0_0_7.e85c7d10d1890e75",
			payload: `{"cluster":"production","service":"noport","protocol":"icmp","address":"10.0.0.7","port":null,"priority":255}`,
		},
	}
}

func encode(t testing.TB, entry *model.Registration) string {
	t.Helper()
	payload, err := registration.Encode(entry)
	noError(t, err)
	return string(payload)
}

// wantSameEntry also tells empty annotations from nil, unlike wantEqual.
func wantSameEntry(t testing.TB, got, want *model.Registration) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("entry (-want +got):\n%s", diff)
	}
}

// An entry has the same subject and the same bytes as in choria-io/ccm, and decoding those bytes returns the entry.
func TestEntry_IsWrittenAndReadAsCCMDoes(t *testing.T) {
	for _, example := range ccmExamples() {
		t.Run(example.name, func(t *testing.T) {
			noError(t, example.entry.Validate())

			wantEqual(t, "subject", registration.Subject(&example.entry), example.subject)
			wantEqual(t, "payload", encode(t, &example.entry), example.payload)
			decoded, err := registration.Decode(example.subject, []byte(example.payload))
			noError(t, err)
			wantSameEntry(t, decoded, &example.entry)
		})
	}
}

// The last token of a subject is a hash of the entry's identity, which Instance returns. The feed shares its format
// with the program choria-io/ccm, so the expected values are the hashes that ccm computes.
func TestInstance_IsTheHashThatCCMComputes(t *testing.T) {
	for _, test := range []struct {
		cluster, service, protocol, address string
		port                                int
		want                                string
	}{
		{cluster: "production", service: "web", protocol: "http", address: "10.0.0.5", port: 8080, want: "d097567f5aa3133c"},
		{cluster: "prod", service: "web", protocol: "tcp", address: "10.0.0.1", port: 8080, want: "37fd7630379a59f9"},
		{cluster: "c1", service: "web", protocol: "http", address: "10.0.0.1", port: 80, want: "0c67abd8d6ace1c5"},
		{cluster: "c1", service: "web", protocol: "http", address: "2001:db8::9", port: 80, want: "36ca44878fb37667"},
		{
			cluster: "production", service: "web", protocol: "http", address: "10.0.0.10", port: 65535,
			want: "740de87df9508a54",
		},
	} {
		entry := &model.Registration{
			Cluster:  test.cluster,
			Service:  test.service,
			Protocol: test.protocol,
			Address:  test.address,
			Port:     &test.port,
		}
		if got := registration.Instance(entry); got != test.want {
			t.Errorf("%+v: got %s", test, got)
		}
	}
}

// Other publishers may omit optional fields, add unknown ones, and write addresses and TTLs in other forms.
func TestDecode_AcceptsWhatOtherPublishersWrite(t *testing.T) {
	const (
		subject         = registration.Prefix + ".c.http.web.2001:db8::5.0"
		requiredFields  = `"cluster":"c","service":"web","protocol":"http","address":"2001:db8::5"`
		defaultPriority = 100
	)
	for _, test := range []struct {
		name            string
		extraFields     string
		wantTTL         *time.Duration
		wantAnnotations model.Map
	}{
		{name: "no port and no priority"},
		{name: "an unknown field", extraFields: `,"weight":{"a":[1]}`},
		{name: "another spelling of the address", extraFields: `,"address":"2001:0DB8:0::5"`},
		{name: "TTL null", extraFields: `,"ttl":null`},
		{name: "TTL zero", extraFields: `,"ttl":0`},
		{name: "TTL negative", extraFields: `,"ttl":-1`},
		{name: "TTL empty", extraFields: `,"ttl":""`},
		{name: "TTL in nanoseconds", extraFields: `,"ttl":90000000000`, wantTTL: new(90 * time.Second)},
		{name: "TTL in nanoseconds, as a float", extraFields: `,"ttl":9e10`, wantTTL: new(90 * time.Second)},
		{name: "TTL in days", extraFields: `,"ttl":"1d"`, wantTTL: new(24 * time.Hour)},
		{name: "TTL with a fraction", extraFields: `,"ttl":"1.5s"`, wantTTL: new(1500 * time.Millisecond)},
		{name: "a line break", extraFields: `,"annotations":{"a":"x\ny"}`, wantAnnotations: model.Map{"a": "x\ny"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			// If a case repeats a required field, the later value counts.
			got, err := registration.Decode(subject, []byte("{"+requiredFields+test.extraFields+"}"))

			noError(t, err)
			wantSameEntry(t, got, &model.Registration{
				Cluster:     "c",
				Protocol:    "http",
				Service:     "web",
				Address:     "2001:db8::5",
				Priority:    defaultPriority,
				TTL:         test.wantTTL,
				Annotations: test.wantAnnotations,
			})
		})
	}
}

// wantShortErrorContains also checks that the error does not repeat a large message.
func wantShortErrorContains(t *testing.T, err error, text string) {
	t.Helper()
	const maxBytes = 500
	wantErrorContains(t, err, text)
	if err != nil && len(err.Error()) > maxBytes {
		t.Errorf("the error has %d bytes, want at most %d", len(err.Error()), maxBytes)
	}
}

// Decode refuses a payload that is no valid entry, and names the wrong field.
func TestDecode_RefusesAnInvalidPayload(t *testing.T) {
	const subject = registration.Prefix + ".c.http.web.10_0_0_5.0"
	// The added field is the only fault. If it repeats a field, the later value counts.
	validEntryWith := func(field string) string {
		return `{"cluster":"c","service":"web","protocol":"http","address":"10.0.0.5",` + field + `}`
	}
	tooLong := strings.Repeat("x", registration.MaxEntryBytes)
	for _, test := range []struct{ name, payload, wantError string }{
		{name: "empty", payload: ``, wantError: "not an entry"},
		{name: "no JSON", payload: `{`, wantError: "not an entry"},
		{name: "a list", payload: `[]`, wantError: "not an entry"},
		{name: "address with a leading zero", payload: validEntryWith(`"address":"10.0.0.05"`), wantError: "address"},
		{name: "port 0", payload: validEntryWith(`"port":0`), wantError: "port"},
		{name: "port 65536", payload: validEntryWith(`"port":65536`), wantError: "port"},
		{name: "port as text", payload: validEntryWith(`"port":"80"`), wantError: "port"},
		{name: "priority 0", payload: validEntryWith(`"priority":0`), wantError: "priority"},
		{name: "priority 256", payload: validEntryWith(`"priority":256`), wantError: "priority"},
		{name: "TTL with garbage", payload: validEntryWith(`"ttl":"5s garbage"`), wantError: "ttl"},
		{name: "TTL as an object", payload: validEntryWith(`"ttl":{}`), wantError: "ttl"},
		{name: "TTL that overflows", payload: validEntryWith(`"ttl":1e300`), wantError: "ttl"},
		{name: "NUL in an annotation", payload: validEntryWith(`"annotations":{"a":"\u0000"}`), wantError: "annotations"},
		{name: "number as an annotation", payload: validEntryWith(`"annotations":{"a":1}`), wantError: "annotations"},
		{name: "too large", payload: validEntryWith(`"x":"` + tooLong + `"`), wantError: "bytes"},
	} {
		t.Run(test.name, func(t *testing.T) {
			_, err := registration.Decode(subject, []byte(test.payload))

			wantShortErrorContains(t, err, test.wantError)
		})
	}
}

// After the prefix, a subject is CLUSTER.PROTOCOL.SERVICE.ADDRESS.INSTANCE. Decode refuses a subject of another form,
// and one that contradicts its payload.
func TestDecode_RefusesAWrongSubject(t *testing.T) {
	const payload = `{"cluster":"c","service":"web","protocol":"http","address":"10.0.0.5"}`
	for _, test := range []struct{ name, subject, wantError string }{
		{name: "another cluster", subject: "d.http.web.10_0_0_5.0", wantError: "cluster"},
		{name: "another service", subject: "c.http.db.10_0_0_5.0", wantError: "service"},
		{name: "another protocol", subject: "c.tcp.web.10_0_0_5.0", wantError: "protocol"},
		{name: "another address", subject: "c.http.web.10_0_0_6.0", wantError: "address"},
		{name: "four parts", subject: "c.http.web.10_0_0_5", wantError: "five parts"},
		{name: "six parts", subject: "c.http.web.10_0_0_5.0.0", wantError: "five parts"},
		{name: "a name that begins with a digit", subject: "1c.http.web.10_0_0_5.0", wantError: "not a valid name"},
		{name: "a host name", subject: "c.http.web.localhost.0", wantError: "not an IP address"},
		{name: "an address with a zone", subject: "c.http.web.fe80::1%eth0.0", wantError: "not an IP address"},
	} {
		t.Run(test.name, func(t *testing.T) {
			_, err := registration.Decode(registration.Prefix+"."+test.subject, []byte(payload))

			wantShortErrorContains(t, err, test.wantError)
		})
	}
}

// Filter returns a subject pattern of NATS, in which each part that is empty or "*" matches any value. After the
// prefix, a subject is CLUSTER.PROTOCOL.SERVICE.ADDRESS.INSTANCE, with underscores for the dots of the address.
func TestFilter_UsesWildcardsForMissingParts(t *testing.T) {
	for _, test := range []struct{ name, cluster, protocol, service, address, want string }{
		{name: "empty parts", want: "*.*.*.*.*"},
		{name: "stars", cluster: "*", protocol: "*", service: "*", address: "*", want: "*.*.*.*.*"},
		{name: "values", cluster: "c", protocol: "http", service: "web", address: "10.0.0.5", want: "c.http.web.10_0_0_5.*"},
	} {
		got := registration.Filter(test.cluster, test.protocol, test.service, test.address)

		wantEqual(t, test.name, got, registration.Prefix+"."+test.want)
	}
}

// Parsing the subject of any valid entry returns the parts from which the subject was made.
func FuzzSubject_RoundTrip(f *testing.F) {
	const noPort = 0
	for _, example := range ccmExamples() {
		entry, port := example.entry, noPort
		if entry.Port != nil {
			port = *entry.Port
		}
		f.Add(entry.Cluster, entry.Protocol, entry.Service, entry.Address, port)
	}
	f.Fuzz(func(t *testing.T, cluster, protocol, service, address string, port int) {
		entry := &model.Registration{Cluster: cluster, Protocol: protocol, Service: service, Address: address}
		if port != noPort {
			entry.Port = &port
		}
		if entry.Validate() != nil {
			return
		}

		got, err := registration.ParseSubject(registration.Subject(entry))

		noError(t, err)
		want := registration.Key{
			Cluster:  cluster,
			Protocol: protocol,
			Service:  service,
			Address:  netip.MustParseAddr(address),
			Instance: registration.Instance(entry),
		}
		if got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

// Any entry that Decode accepts stays the same when it is encoded and decoded again.
func FuzzDecode(f *testing.F) {
	for _, example := range ccmExamples() {
		f.Add(example.subject, example.payload)
	}
	f.Add(registration.Prefix+".c.http.web.::5.0",
		`{"cluster":"c","service":"web","protocol":"http","address":"::5","ttl":9e9,"annotations":null}`)
	f.Fuzz(func(t *testing.T, subject, payload string) {
		entry, err := registration.Decode(subject, []byte(payload))
		if err != nil {
			return
		}

		again, err := registration.Decode(registration.Subject(entry), []byte(encode(t, entry)))

		noError(t, err)
		if len(entry.Annotations) == 0 {
			entry.Annotations = nil // Encode omits them
		}
		wantSameEntry(t, again, entry)
	})
}
