package sender_test

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"io"
	"mime"
	"net"
	"net/http"
	"net/mail"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/internal/notify/sender"
	"github.com/muster-cloud/muster/internal/test/inbox"
)

const token = inbox.Token

// oddMessage has what programs may log.
func oddMessage() *notify.Message {
	return &notify.Message{
		ID: "m1234", Type: notify.Problem, Severity: "CRITICAL",
		Summary:  "wéb =?utf-8?q?x?=\r\nBcc: other@example.test",
		Because:  []string{"``` @here <!channel> [a](b)\r\n.\r\n", strings.Repeat("a long log\n", 900)},
		Remedies: []string{"RESTARTIT"},
	}
}

// confinedTo returns a sender whose HTTP requests all go to a test's server, whatever their host.
func confinedTo(addr string) sender.Sender {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	return sender.Sender{Transport: &http.Transport{DialContext: dial, DialTLSContext: dial}}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func failsWith(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), token) {
		t.Errorf("the error is %v; want %q and no token", err, want)
	}
}

func TestSend_SignsJSON(t *testing.T) {
	box := inbox.HTTP(t)
	to := notify.Address{URL: box.URL, SigningKey: notify.NewSigningKey()}
	check(t, sender.Sender{}.Send(t.Context(), to, oddMessage()))
	got := box.Accepted()[0]
	key, err := base64.StdEncoding.DecodeString(to.SigningKey[len("whsec_"):])
	check(t, err)
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte("m1234." + got.Header.Get("webhook-timestamp") + "." + got.Body))
	if got.Header.Get("webhook-signature") != "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)) {
		t.Errorf("the header is %v", got.Header)
	}
}

func TestSend_TextStaysTextInMail(t *testing.T) {
	box := inbox.SMTP(t)
	check(t, sender.Sender{}.Send(t.Context(), notify.Address{URL: box.URL}, oddMessage()))
	got, err := mail.ReadMessage(strings.NewReader(box.Accepted()[0].Body))
	check(t, err)
	subject, err := new(mime.WordDecoder).DecodeHeader(got.Header.Get("Subject"))
	check(t, err)
	body, _ := io.ReadAll(got.Body)
	if subject != "[muster] CRITICAL: wéb = ?utf-8?q?x?=  Bcc: other@example.test" || got.Header.Get("Bcc") != "" ||
		got.Header.Get("To") != "<ops+a@example.test>" || !strings.Contains(string(body), "RESTARTIT") {
		t.Errorf("the subject is %q, and the header %v", subject, got.Header)
	}
}

func TestSend_ToEachService(t *testing.T) {
	workflow := url.QueryEscape("https://a.logic.azure.com/workflows/1?sig=" + token)
	for _, c := range []struct {
		url, answer, absent string
		fences              int
	}{
		{"discord://" + token + "@1", "", "@here", 2},
		{"googlechat://ADDR/v1/spaces/a/messages?key=k&token=" + token, "", `\u003c!channel`, 2},
		{"gotify://ADDR/A12345" + token, "{}", "markdown", 1},
		{"matrix://:" + token + "@ADDR?rooms=!a:b", `{"room_id": "!a:b", "joined_rooms": ["!a:b"]}`, "@here", 1},
		{"mattermost://ADDR/" + token, "", `\u003c!channel`, 2},
		{"ntfy://ADDR/" + token + "?markdown=yes", "{}", "markdown", 1},
		{"pushover://:" + token + "@user", "", "html", 0},
		{"slack://hook:T00000000-B00000000-123456789012345" + token + "@webhook", "ok", `\u003c`, 2},
		{"teams://?host=" + workflow, "", "[a](b)", 0},
		{"telegram://1:" + token + "@telegram?chats=1&parsemode=HTML", `{"ok": true}`, "HTML", 1},
	} {
		scheme, _, _ := strings.Cut(c.url, ":")
		t.Run(scheme, func(t *testing.T) {
			box := inbox.HTTPOn(t, inbox.Listen(t), c.answer)
			to := notify.Address{URL: strings.Replace(c.url, "ADDR", box.Addr, 1)}
			_, err := sender.Sender{}.Check(to.URL)
			check(t, err)
			check(t, confinedTo(box.Addr).Send(t.Context(), to, oddMessage()))
			all := box.Accepted()
			got := all[len(all)-1].Header.Get("Content-Type") + all[len(all)-1].Body
			if strings.Contains(got, c.absent) || strings.Count(got, "```") != c.fences ||
				!strings.Contains(got, "CRITICAL") || !strings.Contains(got, "RESTARTIT") || !strings.Contains(got, "m1234") {
				t.Errorf("it got %.600s", got)
			}
			box.Refuse(func(inbox.Item) int { return http.StatusTemporaryRedirect })
			failsWith(t, confinedTo(box.Addr).Send(t.Context(), to, oddMessage()), "it redirects")
			if n := len(box.Refused()); n != 1 {
				t.Errorf("it got %d requests", n)
			}
		})
	}
}

func TestSend_LeavesATargetThatHangs(t *testing.T) {
	for _, form := range []string{
		"http://ADDR/" + token, "https://ADDR/" + token, "ntfy://ADDR/" + token,
		"smtp://a:" + token + "@ADDR?from=a@b.test&to=a@b.test", "smtps://ADDR?from=a@b.test&to=a@b.test",
	} {
		l := inbox.Listen(t)
		ctx, expire := context.WithCancel(t.Context())
		result := make(chan error)
		to := notify.Address{URL: strings.Replace(form, "ADDR", l.Addr().String(), 1)}
		go func() { result <- sender.Sender{}.Send(ctx, to, oddMessage()) }()
		conn, err := l.Accept()
		expire()
		check(t, err)
		failsWith(t, <-result, "has not answered")
		check(t, conn.SetDeadline(time.Now().Add(time.Minute)))
		_, err = io.Copy(io.Discard, conn) // until the sender has closed it
		check(t, err)
		check(t, conn.Close())
	}
}

func TestCheck_RefusesWithoutRepeatingTheURL(t *testing.T) {
	for text, want := range map[string]string{
		token:                           "not a URL",
		"https:///" + token:             "not a URL",
		"https://a.test/%zz" + token:    "not a URL",
		"https://a.test:99999/" + token: "port",
		token + "://a.test":             "scheme is unknown",

		"https://hooks.slack.com/services/" + token: "slack://",
		"smtp://a:" + token + "@a.test":             "from and to",
		"smtp://a.test?" + token:                    "unknown option",
		"slack://" + token:                          "slack://hook:",
		"gotify://a.test/" + token:                  "gotify://HOST",
		"matrix://a:" + token + "@a.test":           "ACCESS_TOKEN",
		"matrix://:" + token + "@a.test":            "lacks a Matrix room",
		"https://ptb.discord.com/api/" + token:      "discord://",
		"https://a.webhook.office.com/" + token:     "teams://",
		"ntfy://a.test/a?" + token + "=1":           "an option",
	} {
		_, err := sender.Sender{}.Check(text)
		failsWith(t, err, want)
	}
}
