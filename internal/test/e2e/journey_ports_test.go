package e2e_test

import "net/http"

// addPorts gives the shop more ports while its visitors use the first.
func (j *journey) addPorts() {
	j.muster("deploy", j.shop.web, "-p", j.shop.webPort+":8080", "-p", "8443:8080", "-p", "7000-7009/udp", "--wait")
	second := &visitors{port: "8443", http: j.shop.visitors.http}
	for _, m := range j.hostsOf(j.shop.web) {
		if got, err := second.request(j.t.Context(), m, http.MethodGet, "/"); got != "shop "+j.shop.version {
			j.t.Errorf("the second port on %s answers %q: %v", m.name, got, err)
		}
	}
}
