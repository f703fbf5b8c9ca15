package tunnel

import (
	"crypto/rand"
	"encoding/json"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"golang.zx2c4.com/wireguard/wgctrl/wgtypes"

	"github.com/muster-cloud/muster/internal/sys/replace"
)

// configFile has the Config with which the process starts.
const configFile = "device.json"

// Config is the desired state of the tunnel.
type Config struct {
	Name      string           `json:"name"` // set by Apply
	Key       string           `json:"key"`  // private
	Port      uint16           `json:"port"`
	MTU       int              `json:"mtu"`
	Addresses []netip.Addr     `json:"-"`
	Peers     map[string]*Peer `json:"peers"` // by public key; none: the interface is removed
}

// Peer is the other end of a tunnel.
type Peer struct {
	Networks   []netip.Prefix   `json:"networks"`
	Last       netip.AddrPort   `json:"last"` // the endpoint that last worked; zero: none
	Candidates []netip.AddrPort `json:"-"`    // further endpoints
	Works      bool             `json:"-"`    // its endpoint is left alone
}

// Status is the state of the tunnel.
type Status struct {
	Link  int // the index of the interface; 0: there is none
	Peers map[string]PeerStatus
	Again time.Duration // until Apply should be called again
}

// PeerStatus is the state of a peer.
type PeerStatus struct {
	Endpoint netip.AddrPort
	Heard    bool // since the last Apply
}

// NewKey returns a private key.
func NewKey() string {
	var key wgtypes.Key
	_, _ = rand.Read(key[:]) // never fails
	return key.String()
}

// PublicKey returns the public key of a private one; "": that is invalid.
func PublicKey(private string) string {
	key, err := wgtypes.ParseKey(private)
	if err != nil {
		return ""
	}
	return key.PublicKey().String()
}

// WriteFile replaces a file by the JSON of a value with a private key. It creates the directory, but not its parent.
func WriteFile(path string, value any) error {
	text, err := json.Marshal(value)
	if stored, _ := os.ReadFile(path); err != nil || string(stored) == string(text) {
		return err
	}
	dir := filepath.Dir(path)
	_ = os.Mkdir(dir, 0o700) // writing fails if it is missing
	return replace.File(path, text)
}

// ReadFile reads what WriteFile has written.
func ReadFile(path string, value any) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, value)
}
