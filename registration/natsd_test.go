package registration_test

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	natsserver "github.com/nats-io/nats-server/v2/server"

	"github.com/muster-cloud/muster/internal/test/testport"
	"github.com/muster-cloud/muster/registration"
)

// With one of these environment variables, the test binary runs a NATS server instead of the tests.
const (
	embeddedServerEnv = "MUSTER_TEST_NATS"        // DIRECTORY|ADDRESS of an embedded server
	configFileEnv     = "MUSTER_TEST_NATS_CONFIG" // the configuration file of a standalone server
)

// serveEmbedded runs an embedded server until the process is killed, or its standard input is closed.
func serveEmbedded(dirAndAddress string) {
	dir, listen, _ := strings.Cut(dirAndAddress, "|")
	opts := registration.EmbeddedOptions{Dir: dir, Listen: listen, Token: serverToken, Logger: discardLogger()}
	server, err := registration.NewEmbedded(opts)
	exitOnError(err)
	exitOnError(server.Heal(context.Background()))
	fmt.Println(server.Addr())
	_, _ = os.Stdin.Read(make([]byte, 1))
}

// serveConfigFile runs a standalone server until the process is killed, or its standard input is closed. SIGHUP makes
// the server read its configuration file again.
func serveConfigFile(file string) {
	opts, err := natsserver.ProcessConfigFile(file)
	exitOnError(err)
	server, err := natsserver.NewServer(opts)
	exitOnError(err)
	server.Start()
	if !server.ReadyForConnections(30 * time.Second) {
		exitOnError(context.DeadlineExceeded)
	}
	fmt.Println(server.Addr())
	_, _ = os.Stdin.Read(make([]byte, 1))
}

func exitOnError(err error) {
	if err != nil {
		fmt.Println("failed:", err)
		os.Exit(1)
	}
}

// serverProcess is a NATS server in a process of its own, which a test can kill.
type serverProcess struct {
	cmd  *exec.Cmd
	addr string
}

// startEmbeddedServerProcess starts an embedded server that admits serverToken.
func startEmbeddedServerProcess(t testing.TB, dir, listen string) *serverProcess {
	t.Helper()
	return startServerProcess(t, embeddedServerEnv+"="+dir+"|"+listen)
}

// startServerProcess runs the test binary with an environment variable, and waits until it prints its address.
func startServerProcess(t testing.TB, variable string) *serverProcess {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), variable)
	cmd.Stderr = os.Stderr
	_, err := cmd.StdinPipe() // closed when this process exits, which ends the server
	noError(t, err)
	stdout, err := cmd.StdoutPipe()
	noError(t, err)
	noError(t, cmd.Start())
	process := &serverProcess{cmd: cmd}
	t.Cleanup(process.kill)
	line, err := bufio.NewReader(stdout).ReadString('\n')
	if err != nil || strings.HasPrefix(line, "failed") {
		t.Fatal(line, err)
	}
	process.addr = strings.TrimSpace(line)
	return process
}

// kill ends the process with SIGKILL.
func (p *serverProcess) kill() {
	if p.cmd.ProcessState == nil {
		_ = p.cmd.Process.Kill()
		_ = p.cmd.Wait()
	}
}

// standaloneServer is a NATS server as its operators run it, with a configuration file.
type standaloneServer struct {
	*serverProcess
	dir             string
	addr            string
	jetStreamDomain string // "": none
}

// newStandaloneServer reserves an address and a directory for a server, but does not start it.
func newStandaloneServer(t testing.TB) *standaloneServer {
	t.Helper()
	return &standaloneServer{dir: t.TempDir(), addr: testport.Address(t)}
}

func startStandaloneServer(t testing.TB, config string) *standaloneServer {
	t.Helper()
	server := newStandaloneServer(t)
	server.start(t, config)
	return server
}

// writeConfig writes the configuration file: the server's address, its store, and further settings.
func (s *standaloneServer) writeConfig(t testing.TB, config string) (file string) {
	t.Helper()
	store := fmt.Sprintf("store_dir: %q, max_mem: 16MB, max_file: 256MB", s.dir)
	if s.jetStreamDomain != "" {
		store += fmt.Sprintf(", domain: %q", s.jetStreamDomain)
	}
	file = filepath.Join(s.dir, "nats.conf")
	writeFile(t, file, fmt.Sprintf("listen: %q\njetstream: {%s}\n%s\n", s.addr, store, config))
	return file
}

func (s *standaloneServer) start(t testing.TB, config string) {
	t.Helper()
	s.serverProcess = startServerProcess(t, configFileEnv+"="+s.writeConfig(t, config))
}

// reloadConfig makes the running server use another configuration.
func (s *standaloneServer) reloadConfig(t testing.TB, config string) {
	t.Helper()
	s.writeConfig(t, config)
	noError(t, s.cmd.Process.Signal(syscall.SIGHUP))
}
