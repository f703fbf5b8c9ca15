package sender

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/textproto"
	"net/url"
	"strings"

	"github.com/wneessen/go-mail"

	"github.com/muster-cloud/muster/internal/notify"
)

const (
	mailForm     = "smtp://[USER:PASSWORD@]HOST[:PORT]?from=ADDRESS&to=ADDRESS[,ADDRESS][&tls=no]"
	maxMailBytes = 32 << 10
)

// newMail returns an empty mail with the sender and the recipients of a URL.
func newMail(u *url.URL) (*mail.Msg, error) {
	query, err := url.ParseQuery(strings.ReplaceAll(u.RawQuery, "+", "%2B")) // as in ops+muster@example.org
	if err != nil {
		return nil, errNoURL
	}
	for key := range query {
		if key != "from" && key != "to" && (key != "tls" || query.Get(key) != "no" || u.Scheme != "smtp") {
			return nil, errors.New("it has an unknown option; write it as " + mailForm)
		}
	}
	letter := mail.NewMsg(mail.WithNoDefaultUserAgent())
	recipients := strings.Split(strings.Join(query["to"], ","), ",")
	if letter.From(query.Get("from")) != nil || letter.To(recipients...) != nil {
		return nil, errors.New("from and to must be mail addresses; write it as " + mailForm)
	}
	return letter, nil
}

func sendMail(ctx context.Context, u *url.URL, m *notify.Message) error {
	letter, err := newMail(u)
	if err != nil {
		return err
	}
	// A reader would decode "=?" as the start of an encoded word.
	letter.Subject(strings.ReplaceAll(m.Title(), "=?", "= ?"))
	letter.SetMessageIDWithValue(m.ID + "@muster.internal")
	letter.SetGenHeader("Auto-Submitted", "auto-generated")
	letter.SetBodyString(mail.TypeTextPlain, m.Text(maxMailBytes, verbatim))
	client, err := mail.NewClient(u.Hostname(), mailOptions(ctx, u)...)
	if err != nil {
		return errNoURL
	}
	if err = client.DialAndSendWithContext(ctx, letter); err == nil || letter.IsDelivered() {
		return nil
	}
	if e, ok := errors.AsType[*mail.SendError](err); ok && e.ErrorCode() != 0 {
		if e.ErrorCode()/100 == 4 { // as with greylisting or a rate limit
			return fmt.Errorf("it defers the message with code %d (%s)", e.ErrorCode(), e.Reason)
		}
		return fmt.Errorf("%w with code %d (%s)", notify.ErrRejected, e.ErrorCode(), e.Reason)
	}
	if e, ok := errors.AsType[*textproto.Error](err); ok {
		return fmt.Errorf("it refuses the session with code %d; check the user and the password", e.Code)
	}
	if strings.Contains(err.Error(), "does not support STARTTLS") {
		return errors.New("it offers no STARTTLS; use smtps://, or add &tls=no to send without encryption")
	}
	return describeFailure(ctx, err, "it offers no SMTP or no safe login; check the scheme and the port")
}

// mailOptions requires TLS, unless the mail server is on this machine or the URL says tls=no.
func mailOptions(ctx context.Context, u *url.URL) []mail.Option {
	policy := mail.TLSMandatory
	// A server that stores hashed passwords may offer CRAM-MD5 and its like, but can check only these two.
	login := mail.WithOpportunisticSMTPAuth(mail.SMTPAuthPlain, mail.SMTPAuthLogin)
	port := cmp.Or(u.Port(), "587")
	dial := new(net.Dialer).DialContext
	switch {
	case u.Scheme == "smtps" || port == "465":
		policy = mail.TLSOpportunistic // with which the library notices that the connection is encrypted
		port = cmp.Or(u.Port(), "465")
		dial = new(tls.Dialer).DialContext
	case u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback():
		policy = mail.NoTLS
		login = mail.WithSMTPAuth(mail.SMTPAuthPlainNoEnc)
	case u.Query().Has("tls"):
		policy = mail.NoTLS
		login = mail.WithSMTPAuth(mail.SMTPAuthAutoDiscover) // which sends no password without encryption
	}
	connect := func(context.Context, string, string) (net.Conn, error) {
		conn, err := dial(ctx, "tcp", net.JoinHostPort(u.Hostname(), port))
		if err == nil { // the library applies the context only to the dial
			context.AfterFunc(ctx, func() { _ = conn.Close() })
		}
		return conn, err
	}
	options := []mail.Option{mail.WithTLSPolicy(policy), mail.WithDialContextFunc(connect)}
	if u.User == nil {
		return options
	}
	password, _ := u.User.Password()
	return append(options, login, mail.WithUsername(u.User.Username()), mail.WithPassword(password))
}
