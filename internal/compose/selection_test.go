package compose_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/model"
)

// The server holds the release of api only if it learns that web is to get a restriction.
func TestSelect_SendsTheRestrictionsOfSkippedServices(t *testing.T) {
	project := accept(t, write(t, `services:
  api: {image: api}
  web:
    image: web
    depends_on: [api]
    x-muster:
      hosts:
        - {host: a.example, port: 80, logins: ["ann:password"], allow_from: [192.0.2.0/24]}
        - {host: b.example, port: 80, forward_auth: "http://api:80/"}
`))
	selection, err := project.Select([]string{"api"}, true)
	check(t, err)

	web := selection.Input().Apps[1]

	want := []model.HostInput{
		{Host: "a.example", Logins: []string{"ann:password"}, AllowFrom: []string{"192.0.2.0/24"}},
		{Host: "b.example", ForwardAuth: new("http://api:80/")},
	}
	if diff := cmp.Diff(want, web.App.Hosts); diff != "" || !web.Skip {
		t.Errorf("web is skipped: %t; its hosts (-want +got):\n%s", web.Skip, diff)
	}
}
