package spec_test

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/spec"
	"github.com/muster-cloud/muster/model"
)

func TestParseCheck_ReadsTheKeysOfExternalServices(t *testing.T) {
	got, err := spec.ParseCheck("kind=http,statuses=200-299,401,method=post,request-body=a=1,json.a.0=UP,min-bytes=9,cert-days=30")
	want := model.Check{
		Name: "http", Kind: model.HTTPCheck, Statuses: []string{"200-299", "401"}, Method: "POST", RequestBody: "a=1",
		JSON: model.Map{"a.0": "UP"}, MinBytes: 9, CertDays: 30,
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

func TestCheck_AnErrorNamesItsField(t *testing.T) {
	for text, c := range map[string]struct{ external, inInstance string }{
		"kind=http,cert-days=30":             {"", "certDays"},
		"kind=http,cert-days=366":            {"certDays", "certDays"},
		"kind=tcp,cert-days=30":              {"certDays", "certDays"},
		"kind=http,statuses=299-200":         {"statuses", "statuses"},
		"kind=http,statuses=2xx":             {"statuses", "statuses"},
		"kind=http,statuses=200,status=200":  {"statuses", "statuses"},
		"kind=http,method=put":               {"method", "method"},
		"kind=http,method=head,body=x":       {"method", "method"},
		"kind=http,request-body=x":           {"requestBody", "requestBody"},
		"kind=http,json.a[0]=x":              {"json", "json"},
		"kind=http,json.a..b=x":              {"json", "json"},
		"kind=http,min-bytes=1048577":        {"minBytes", "minBytes"},
		"kind=tcp,min-bytes=1":               {"minBytes", "minBytes"},
		"kind=tcp,tls,host=db.example":       {"", "host"},
		"kind=tcp,host=db.example":           {"host", "host"},
		"kind=tcp,body=ignored,path=/":       {"", ""},
		"kind=grpc,path=/":                   {"path", "path"},
		"kind=dns,query=a.example,record=mx": {"", "kind"},
		"kind=dns":                           {"query", "kind"},
		"kind=dns,query=a..example":          {"query", "kind"},
		"kind=dns,query=10.0.0.1":            {"query", "kind"},
		"kind=dns,query=a,record=axfr":       {"record", "kind"},
		"kind=ping":                          {"", "kind"},
		"kind=ping,port=1":                   {"port", "kind"},
		"kind=exec,command=true":             {"kind", ""},
		"kind=ttl,interval=370d":             {"", "interval"},
		"kind=ttl,interval=371d":             {"interval", "interval"},
		"kind=tcp,interval=25h":              {"interval", "interval"},
	} {
		check, err := spec.ParseCheck(text)
		if err != nil {
			t.Fatal(err)
		}
		refusedField := func(in model.RegisterServiceInput) string {
			in.Name, in.Port, in.Checks = "db", 80, []model.Check{check}
			refusal, _ := in.Validate().(*model.Error)
			if refusal == nil {
				return ""
			}
			return strings.TrimPrefix(refusal.Field, "checks[0].")
		}
		external := refusedField(model.RegisterServiceInput{Address: "10.0.0.6"})
		inInstance := refusedField(model.RegisterServiceInput{InstanceID: "i-1"})
		if external != c.external || inInstance != c.inInstance {
			t.Errorf("%s: %q is refused, and %q in an instance; want %+v", text, external, inInstance, c)
		}
	}
}

func TestNoteLostQuotes_ShowsASpellingThatKeepsThem(t *testing.T) {
	for text, kept := range map[string]string{
		`kind=http,body="status":"UP"`:          `"status":"UP"`,
		`kind=http body={"a b":"c,d"} path=/`:   `{"a b":"c,d"}`,
		`kind=http,body="all is well"`:          "",
		`kind=http,body='"status":"UP"'`:        "",
		`kind=http,body=\"status\":\"UP\"`:      "",
		`kind=http,body=plain,header.X="a":"b"`: "",
	} {
		var said bytes.Buffer
		cli := &kit.CLI{}
		cli.Std.Err = &said
		spec.NoteLostQuotes(cli, []string{text})
		_, spelling, _ := strings.Cut(strings.TrimSuffix(said.String(), "'\n"), "write '")
		if check, _ := spec.ParseCheck("kind=http " + spelling); check.Body != kept {
			t.Errorf("%s: %q gives the body %q, want %q", text, said.String(), check.Body, kept)
		}
	}
}
