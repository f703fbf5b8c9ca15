package e2e_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// realStack is a project of testdata/stacks on two hosts.
type realStack struct {
	*appSite
	name, source string
	front        string // the service that publishes port 8000
	browser      *http.Client
}

func startRealStack(t *testing.T, name, front string, images ...string) *realStack {
	s := newRealStack(t, name, 2, images...)
	s.front = front
	s.up()
	return s
}

// newRealStack returns a cluster with the files and the images of a stack, which it does not deploy.
func newRealStack(t *testing.T, name string, hosts int, images ...string) *realStack {
	site := newAppSite(t, hosts, append(shortLoss.flags(), "--volume-backup-to", t.TempDir())...)
	s := &realStack{appSite: site, name: name, source: t.TempDir() + "/" + name}
	transport := s.net.transport(hostServer)
	transport.DisableKeepAlives = true
	jar, err := cookiejar.New(nil)
	check(t, err)
	s.browser = &http.Client{Transport: transport, Jar: jar, Timeout: time.Minute}
	command(t, "sh", "-ec", `cp -r "$0" "$1"; chmod -R a+rX "$1"`, "testdata/stacks/"+name, s.source)
	s.createKey()
	for _, image := range images {
		s.mustCLI("image", "import", image, stackLayout(t, image))
	}
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := s.beside("sh", "-c", `cd "$0"; muster ps; muster why; muster logs --tail 30`, s.source).CombinedOutput()
			t.Logf("%s", out)
		}
	})
	return s
}

func (s *realStack) runLogged(args ...string) {
	s.t.Helper()
	began := time.Now()
	out := s.mustCLI(args...)
	s.t.Logf("muster %s took %s:\n%s", strings.Join(args, " "), time.Since(began).Round(time.Second), out)
}

func (s *realStack) up() { s.runLogged("up", "-f", s.source+"/compose.yaml", "--wait") }

func (s *realStack) host() *lightNode {
	replicas := s.replicas(model.AppID(s.name + "/" + s.front))
	return s.hostOf(replicas[len(replicas)-1].Node.ID).(*lightNode)
}

// request sends a POST if there is a body, and repeats it until the answer has a text.
func (s *realStack) request(path, body, want string) (answer string) {
	s.t.Helper()
	method, address := http.MethodGet, "http://"+addressOf(s.host().k)+":8000"+path
	if body != "" {
		method = http.MethodPost
	}
	for deadline := time.Now().Add(waitLimit); time.Now().Before(deadline); time.Sleep(500 * time.Millisecond) {
		r, err := http.NewRequestWithContext(s.t.Context(), method, address, strings.NewReader(body))
		check(s.t, err)
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		if strings.HasPrefix(body, "--part") {
			r.Header.Set("Content-Type", "multipart/form-data; boundary=part")
		}
		response, err := s.browser.Do(r)
		if err != nil {
			answer = err.Error()
			continue
		}
		content, err := io.ReadAll(response.Body)
		_ = response.Body.Close()
		if answer = string(content); err == nil && response.StatusCode < 300 && strings.Contains(answer, want) {
			return answer
		}
	}
	s.t.Fatalf("%s %s lacks %q: %s", method, address, want, answer[max(0, len(answer)-3000):])
	return ""
}

// liveThrough updates the stack by changing the edition in a file, rolls it back, moves it, and recovers it from the
// loss of its host. After each step, a page must show the edition, write adds data, and all data so far must be there.
func (s *realStack) liveThrough(file, page string, write func(text string) (read func())) {
	var reads []func()
	use := func(step, edition string) {
		s.t.Helper()
		s.request(page, "", edition)
		reads = append(reads, write("after-the-"+step))
		for _, read := range reads {
			read()
		}
	}
	use("start", "edition-1")

	command(s.t, "sed", "-i", "s/edition-1/edition-2/", s.source+"/"+file)
	s.up()
	use("update", "edition-2")

	s.runLogged("project", "rollback", s.name, "--wait")
	use("rollback", "edition-1")

	first := s.host()
	second := s.light[1-slices.Index(s.light, first)]
	s.runLogged("node", "drain", first.id(), "--move-data", "--yes", "--wait")
	s.runLogged("node", "uncordon", first.id())
	if s.host() != second {
		s.t.Fatal("the stack has not moved")
	}
	use("move", "edition-1")

	s.runLogged("project", "backup", s.name)
	powerOn := s.powerOff(second)
	until(s.t, "the host is missed", func() bool {
		n, err := s.api.Node(s.t.Context(), second.id())
		return err == nil && n.Status != model.Healthy
	})
	s.runLogged("project", "recover", s.name)
	use("recovery", "edition-1")

	powerOn()
	s.await(second, 2)
	s.runLogged("down", "-f", s.source+"/compose.yaml")
}

func TestStack_Prometheus(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := startRealStack(t, "metrics", "prometheus", "prometheus")
	s.liveThrough("prometheus.yml", "/api/v1/status/config", func(string) func() {
		query := fmt.Sprintf("/api/v1/query?query=max(timestamp(up)*up)>%.3f", float64(time.Now().UnixMilli())/1000)
		var answer struct {
			Data struct {
				Result []struct{ Value [2]json.Number }
			}
		}
		check(t, json.Unmarshal([]byte(s.request(query, "", `"value"`)), &answer))
		at := answer.Data.Result[0].Value[0]
		return func() { s.request(query+"&time="+at.String(), "", `"value"`) }
	})
}

func TestStack_APIWithWorker(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := startRealStack(t, "orders", "proxy", "nginx", "toolbox", "redis", "postgres")
	s.liveThrough("compose.yaml", "/orders", func(text string) func() {
		s.request("/orders", text, "queued")
		return func() { says(t, s.request("/orders", "", "stored "+text), "seen "+text) }
	})
}

func TestStack_WordPress(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := startRealStack(t, "blog", "wordpress", "wordpress", "mariadb")
	s.request("/wp-admin/install.php?step=2", "weblog_title=Blog&user_name=ann&admin_email=ann@blog.example&"+
		"admin_password="+appPassword+"&admin_password2="+appPassword, "Success!")
	s.liveThrough("plugins/footer.php", "/", func(text string) func() {
		next := url.QueryEscape("/wp-admin/admin-ajax.php?action=rest-nonce")
		nonce := s.request("/wp-login.php", "log=ann&pwd="+appPassword+"&redirect_to="+next, "")
		api := "/?_wpnonce=" + url.QueryEscape(nonce) + "&rest_route=/wp/v2/"
		s.request(api+"posts", "status=publish&title="+text, text)
		form := "--part\r\nContent-Disposition: form-data; name=file; filename=" + text + ".txt\r\n\r\n" + text + "\r\n--part--\r\n"
		var media struct {
			URL string `json:"source_url"`
		}
		check(t, json.Unmarshal([]byte(s.request(api+"media", form, "source_url")), &media))
		_, file, _ := strings.Cut(media.URL, ":8000")
		return func() {
			s.request("/", "", text)
			s.request(file, "", text)
		}
	})
}
