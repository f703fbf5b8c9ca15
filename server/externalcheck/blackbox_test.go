package externalcheck_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// settings is a part of the configuration of blackbox_exporter.
type settings map[string]any

// blackbox is the address of a running blackbox_exporter.
type blackbox string

func startBlackbox(t *testing.T, modules settings) blackbox {
	file := filepath.Join(t.TempDir(), "blackbox.yml")
	must(0, os.WriteFile(file, must(json.Marshal(settings{"modules": modules})), 0o600))
	listener := listen(t, "127.0.0.5") // no other listener can take its port
	endpoint := listener.Addr().String()
	_ = listener.Close()
	startServer(t, endpoint, "prometheus-blackbox-exporter", "--config.file="+file, "--web.listen-address="+endpoint)
	return blackbox(endpoint)
}

// probe returns one metric of a probe.
func (b blackbox) probe(t *testing.T, module, target, metric string) float64 {
	query := url.Values{"module": {module}, "target": {target}}
	response := must(http.Get("http://" + string(b) + "/probe?" + query.Encode()))
	defer response.Body.Close()
	metrics := must(io.ReadAll(response.Body))
	match := regexp.MustCompile(`(?m)^` + metric + ` (.*)$`).FindSubmatch(metrics)
	if match == nil {
		t.Fatalf("the probe has no %s: %s", metric, metrics)
	}
	return must(strconv.ParseFloat(string(match[1]), 64))
}

func (k key) blackboxModule() settings {
	request := settings{
		"follow_redirects":   k.follows,
		"valid_status_codes": k.codes,
		"method":             k.check.Method,
		"body":               k.check.RequestBody,
	}
	if k.pattern != "" {
		request["fail_if_body_not_matches_regexp"] = []string{k.pattern}
	}
	return settings{"prober": "http", "http": request}
}

// curl has no verdict on a keyword or a list of statuses, so the comparison with it relies on the test's own verdict.
func TestBlackbox_AgreesOnEachRedirectAndKey(t *testing.T) {
	tier.Require(t, tier.All, "prometheus-blackbox-exporter", "dnsmasq")
	modules := settings{}
	for _, code := range redirectCodes {
		for name, one := range keysFor(code) {
			modules[fmt.Sprint(name, code)] = one.blackboxModule()
		}
	}
	exporter := startBlackbox(t, modules)
	forEachPair(t, &shop{}, func(t *testing.T, p pair) {
		if !p.follows && p.pattern != "" { // blackbox_exporter finds no text in a redirect that it does not follow
			return
		}
		succeeds := exporter.probe(t, fmt.Sprint(p.keyName, p.code), p.url, "probe_success") == 1
		if succeeds != (p.result.Status == model.CheckOK) {
			t.Errorf("muster says %s %q, and blackbox_exporter succeeds: %t", p.result.Status, p.result.Output, succeeds)
		}
	})
}

func TestBlackbox_AgreesOnTheExpiryOfChains(t *testing.T) {
	tier.Require(t, tier.All, "prometheus-blackbox-exporter", "dnsmasq")
	exporter := startBlackbox(t, settings{"tls": settings{"prober": "tcp", "tcp": settings{"tls": true}}})
	for name, c := range validChains() {
		t.Run(name, func(t *testing.T) {
			endpoint := serve(t, "127.0.0.1", c.sent, pages())
			want := exporter.probe(t, "tls", endpoint, "probe_ssl_last_chain_expiry_timestamp_seconds")
			got := run(site(endpoint, model.Check{Kind: model.TCPCheck, TLS: true})).CertificateExpiresAt
			if got == nil || got.Unix() != int64(want) {
				t.Errorf("the expiry is %v, and blackbox_exporter has the Unix time %.0f", got, want)
			}
		})
	}
}

func TestBlackbox_AgreesOnDNS(t *testing.T) {
	tier.Require(t, tier.All, "prometheus-blackbox-exporter", "dnsmasq")
	checks := map[string]model.Check{
		"an address":                  {Query: "shop.example", Record: "A", Body: "198.51.100.1"},
		"another address":             {Query: "shop.example", Record: "A", Body: "198.51.100.2"},
		"through an alias":            {Query: "www.example", Record: "A"},
		"an alias without the record": {Query: "www.example", Record: "AAAA"},
		"a mail server":               {Query: "shop.example", Record: "MX", Body: "mail.example"},
		"a missing record":            {Query: "shop.example", Record: "AAAA"},
		"a missing name":              {Query: "gone.example", Record: "A"},
		"a foreign name":              {Query: "shop.test", Record: "A"},
	}
	modules := settings{}
	for name, check := range checks {
		record := `(?i)\t` + check.Record + `\t.*` + regexp.QuoteMeta(check.Body)
		modules[name] = settings{"prober": "dns", "dns": settings{
			"query_name":          check.Query,
			"query_type":          check.Record,
			"validate_answer_rrs": settings{"fail_if_none_matches_regexp": []string{record}},
		}}
	}
	exporter, endpoint := startBlackbox(t, modules), startDnsmasq(t)
	for name, check := range checks {
		check.Kind = model.DNSCheck
		result, succeeds := run(site(endpoint, check)), exporter.probe(t, name, endpoint, "probe_success") == 1
		if succeeds != (result.Status == model.CheckOK) {
			t.Errorf("%s: muster says %s %q, and blackbox_exporter succeeds: %t", name, result.Status, result.Output, succeeds)
		}
	}
}
