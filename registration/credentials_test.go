package registration_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/muster-cloud/muster/registration"
)

// natsContext is a context file of the nats command.
type natsContext struct {
	URL             string `json:"url"`
	User            string `json:"user,omitempty"`
	Password        string `json:"password,omitempty"`
	Token           string `json:"token,omitempty"`
	NKey            string `json:"nkey,omitempty"`
	Credentials     string `json:"creds,omitempty"`
	CA              string `json:"ca,omitempty"`
	Cert            string `json:"cert,omitempty"`
	Key             string `json:"key,omitempty"`
	JetStreamDomain string `json:"jetstream_domain,omitempty"`
}

// writeContext writes or overwrites the context file for a server, and returns the options that use it.
func writeContext(t testing.TB, server *standaloneServer, settings natsContext) registration.ConnectOptions {
	t.Helper()
	settings.URL = "nats://" + server.addr
	file := filepath.Join(server.dir, "context.json")
	writeJSON(t, file, settings)
	return registration.ConnectOptions{Context: file}
}

func writeJSON(t testing.TB, path string, value any) {
	t.Helper()
	text, err := json.Marshal(value)
	noError(t, err)
	writeFile(t, path, string(text))
}

// nkey is the key pair of an operator, an account or a user of NATS.
type nkey struct {
	pair   nkeys.KeyPair
	public string
	seed   string
}

func newNKey(t testing.TB, create func() (nkeys.KeyPair, error)) nkey {
	t.Helper()
	pair, err := create()
	noError(t, err)
	public, err := pair.PublicKey()
	noError(t, err)
	seed, err := pair.Seed()
	noError(t, err)
	return nkey{pair: pair, public: public, seed: string(seed)}
}

func (k nkey) signJWT(t testing.TB, claims jwt.Claims) string {
	t.Helper()
	token, err := claims.Encode(k.pair)
	noError(t, err)
	return token
}

// configWithAccount returns the configuration of a server that admits the users of one account by their JWTs.
func configWithAccount(t testing.TB, account nkey) string {
	t.Helper()
	const unlimited = -1
	operator, system := newNKey(t, nkeys.CreateOperator), newNKey(t, nkeys.CreateAccount)
	claims := jwt.NewAccountClaims(account.public)
	claims.Limits.JetStreamLimits = jwt.JetStreamLimits{
		DiskStorage:   unlimited,
		MemoryStorage: unlimited,
		Streams:       unlimited,
		Consumer:      unlimited,
	}
	return fmt.Sprintf("operator: %s\nresolver: MEMORY\nsystem_account: %s\nresolver_preload: {%s: %s, %s: %s}",
		operator.signJWT(t, jwt.NewOperatorClaims(operator.public)),
		system.public,
		system.public, operator.signJWT(t, jwt.NewAccountClaims(system.public)),
		account.public, operator.signJWT(t, claims))
}

// newUserCredentials returns the text of a credentials file for a new user of an account.
func newUserCredentials(t testing.TB, account nkey) string {
	t.Helper()
	user := newNKey(t, nkeys.CreateUser)
	text, err := jwt.FormatUserConfig(account.signJWT(t, jwt.NewUserClaims(user.public)), []byte(user.seed))
	noError(t, err)
	return string(text)
}

// certificateAuthority issues certificates for 127.0.0.1.
type certificateAuthority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func newAuthority(t testing.TB) *certificateAuthority {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	noError(t, err)
	template := &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		NotAfter:              time.Now().Add(time.Hour),
		IsCA:                  true,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	noError(t, err)
	cert, err := x509.ParseCertificate(der)
	noError(t, err)
	return &certificateAuthority{cert: cert, key: key}
}

// writeCAFile writes the authority's own certificate to ca.crt in a directory.
func (a *certificateAuthority) writeCAFile(t testing.TB, dir string) (caFile string) {
	t.Helper()
	caFile = filepath.Join(dir, "ca.crt")
	writePEM(t, caFile, "CERTIFICATE", a.cert.Raw)
	return caFile
}

// issueFiles writes a new certificate to NAME.crt in a directory, and its key to NAME.key.
func (a *certificateAuthority) issueFiles(t testing.TB, dir, name string) (certFile, keyFile string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	noError(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(2),
		NotAfter:     time.Now().Add(time.Hour),
		IPAddresses:  []net.IP{net.IPv4(127, 0, 0, 1)},
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	certDER, err := x509.CreateCertificate(rand.Reader, template, a.cert, &key.PublicKey, a.key)
	noError(t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	noError(t, err)
	certFile, keyFile = filepath.Join(dir, name+".crt"), filepath.Join(dir, name+".key")
	writePEM(t, certFile, "CERTIFICATE", certDER)
	writePEM(t, keyFile, "PRIVATE KEY", keyDER)
	return certFile, keyFile
}

func writePEM(t testing.TB, path, blockType string, der []byte) {
	t.Helper()
	writeFile(t, path, string(pem.EncodeToMemory(&pem.Block{Type: blockType, Bytes: der})))
}

// configWithMutualTLS returns the configuration of a server that demands client certificates of an authority.
func configWithMutualTLS(t testing.TB, server *standaloneServer, a *certificateAuthority, caFile string) string {
	t.Helper()
	certFile, keyFile := a.issueFiles(t, server.dir, "server")
	return fmt.Sprintf("tls: {cert_file: %q, key_file: %q, ca_file: %q, verify: true}", certFile, keyFile, caFile)
}
