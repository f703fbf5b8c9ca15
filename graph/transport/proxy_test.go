package transport_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/graph/transport"
)

func TestUpgrade_BelievesTheBrowserWhenHostDiffers(t *testing.T) {
	f := newFixture(t, transport.Options{})
	dialer := websocket.Dialer{Subprotocols: []string{"graphql-transport-ws"}}
	for site, want := range map[string]int{"same-origin": 101, "same-site": 403, "cross-site": 403, "": 403} {
		header := http.Header{"Origin": {"https://ops.example:8443"}, "Sec-Fetch-Site": {site}}
		conn, response, err := dialer.Dial(f.wsURL(), header)
		if err == nil {
			_ = conn.Close()
		}
		if response == nil || response.StatusCode != want {
			t.Errorf("%q: got %v, %v, want %d", site, response, err, want)
		}
	}
}

func TestUpgrade_AcceptsOnlyTheTokenOfItsOrigin(t *testing.T) {
	const own, other = "https://ops.example:8443", "https://ops.example"
	f := newFixture(t, transport.Options{})
	token := func(f *fixture, origin, site string) string {
		header := map[string]string{"Origin": origin, "Sec-Fetch-Site": site}
		response, _ := f.exchange("POST", "/", `{"query":"{__typename}"}`, header)
		return response.Header.Get("Muster-Origin-Token")
	}
	dialer := websocket.Dialer{Subprotocols: []string{"graphql-transport-ws"}}
	for name, tc := range map[string]struct {
		origin, token string
		want          int
	}{
		"its own":           {own, token(f, own, "same-origin"), 101},
		"of another origin": {other, token(f, own, "same-origin"), 403},
		"of another server": {own, token(newFixture(t, transport.Options{}), own, "same-origin"), 403},
		"of another site":   {other, token(f, other, "same-site"), 403},
		"of no page":        {other, token(f, other, "none"), 403},
		"of an opaque page": {"null", token(f, "null", "same-origin"), 403},
	} {
		conn, response, err := dialer.Dial(f.wsURL()+"?origin-token="+tc.token, http.Header{"Origin": {tc.origin}})
		if err == nil {
			_ = conn.Close()
		}
		if response == nil || response.StatusCode != tc.want {
			t.Errorf("%s: got %v, %v, want %d", name, response, err, tc.want)
		}
	}
}

func TestHTTP_NamesASwallowedUpgrade(t *testing.T) {
	f := newFixture(t, transport.Options{})
	response, body := f.exchange("GET", "/", "", map[string]string{"Sec-WebSocket-Key": "AAAAAAAAAAAAAAAAAAAAAA=="})
	if response.StatusCode != http.StatusBadRequest || !strings.Contains(body, "configure the proxy") {
		t.Errorf("got %d %s", response.StatusCode, body)
	}
}

func TestHTTP_PersistedQueriesFallBackToTheText(t *testing.T) {
	const hash = `{"persistedQuery":{"version":1,"sha256Hash":"00"}}`
	const refused, served = `{"errors":[{"message":"PersistedQueryNotSupported",`, `{"data":{"__typename":"Query"}`
	f := newFixture(t, transport.Options{})
	for _, tc := range []struct{ method, target, body, want string }{
		{"POST", "/", `{"extensions":` + hash + `}`, refused},
		{"GET", "/?extensions=" + url.QueryEscape(hash), "", refused},
		{"POST", "/", `{"query":"{__typename}","extensions":` + hash + `}`, served},
		{"GET", "/?query={__typename}&extensions=" + url.QueryEscape(hash), "", served},
	} {
		response, body := f.exchange(tc.method, tc.target, tc.body, nil)
		if response.StatusCode != http.StatusOK || !strings.HasPrefix(body, tc.want) {
			t.Errorf("%+v: got %d %s", tc, response.StatusCode, body)
		}
	}
}

func TestSynced_HasNoKind(t *testing.T) {
	c := newFixture(t, transport.Options{}).connect()
	c.send(`{"id":"1","type":"subscribe","payload":{"query":"subscription{nodeChanges(initial:false){type kind}}"}}`)
	c.expect(`{"id":"1","type":"next","payload":{"data":{"nodeChanges":{"type":"SYNCED","kind":null}}`)
}
