package exec

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"sync"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/internal/net/pagecheck"
	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
)

// keptOutput is the number of bytes at the end of a command's output. The count of a table takes about 130.
const keptOutput = 4 << 20

// withAgent opens a session whose caller is the server itself, for the principal of ctx.
func (e *Sessions) withAgent(
	ctx context.Context, kind Kind, target string, request model.ExecRequest, use func(*execPeer) error,
) error {
	var pinging sync.WaitGroup
	defer pinging.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	id, session, err := e.begin(kind, model.PrincipalOf(ctx), cancel)
	if err != nil {
		return err
	}
	defer e.end(id)
	request.Session = id
	return e.meetAgent(ctx, target, session, request, func(agent *execPeer) error {
		context.AfterFunc(ctx, func() { _ = agent.Close() })
		agent.SetReadLimit(model.MaxExecMessage)
		pinging.Go(func() { agent.keepAlive(ctx, e.options.Ping) })
		return use(agent)
	})
}

// readOutput passes on what an agent sends, until the end of its command or connection.
func readOutput(agent *execPeer, yield func([]byte)) (exited model.ExecExited, err error) {
	for {
		_, message, err := agent.ReadMessage()
		switch {
		case err != nil:
			return exited, model.Errorf(model.Unavailable, "the connection to the agent has ended")
		case len(message) == 0: // it has no type
		case message[0] == model.ExecStdout, message[0] == model.ExecStderr:
			yield(message[1:])
		case message[0] == model.ExecEOF:
			return exited, io.EOF
		case message[0] == model.ExecExit:
			err = json.Unmarshal(message[1:], &exited)
			return exited, err
		}
	}
}

// RunCommand runs a command without input in a service, and returns the end of its output.
func (e *Sessions) RunCommand(
	ctx context.Context, id model.ServiceID, command []string,
) (exited model.ExecExited, output string, err error) {
	request := model.ExecRequest{Command: command}
	var kept []byte
	err = e.withAgent(ctx, InService, string(id), request, func(agent *execPeer) (err error) {
		_ = agent.write(websocket.BinaryMessage, []byte{model.ExecEOF}) // a quick command has ended already
		exited, err = readOutput(agent, func(data []byte) {
			kept = append(kept, data...)
			kept = kept[max(len(kept)-keptOutput, 0):]
		})
		return err
	})
	return exited, string(kept), err
}

// FetchPage sends one request to an instance. It fails only if the agent cannot be reached or ctx ends.
func (e *Sessions) FetchPage(ctx context.Context, r model.PageRequest) (answer model.PageAnswer, err error) {
	target, err := pagecheck.Target(r)
	if err != nil {
		return answer, err
	}
	request := &http.Request{Method: http.MethodGet, URL: target, Header: r.Header}
	err = e.withConn(ctx, r, func(conn net.Conn) {
		answer = readAnswer(conn, r.Host.Protocol, request.WithContext(ctx))
	})
	return answer, err
}

// readAnswer returns no status unless the response arrives as far as a probe waits for it.
func readAnswer(conn net.Conn, protocol model.HostProtocol, request *http.Request) model.PageAnswer {
	response, err := transportOver(conn, protocol).RoundTrip(request)
	if err != nil {
		return model.PageAnswer{}
	}
	defer response.Body.Close()
	answer := pagecheck.AnswerOf(response.StatusCode, response.Header)
	isPage := routing.IsPage(answer.ContentType)
	if !isPage && response.ContentLength <= 0 { // it may be a stream
		return answer
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, pagecheck.MaxBodyBytes+1))
	if err != nil {
		return model.PageAnswer{}
	}
	if isPage {
		answer.Body = body[:min(len(body), pagecheck.MaxBodyBytes)]
		answer.Truncated = len(body) > len(answer.Body)
	}
	return answer
}

// withConn connects to the port of a request through the agent of its instance.
func (e *Sessions) withConn(ctx context.Context, r model.PageRequest, use func(net.Conn)) error {
	request := model.ExecRequest{Port: r.Host.Port, FromNode: r.FromNode}
	return e.withAgent(ctx, ToPort, string(r.Instance), request, func(agent *execPeer) error {
		near, far := net.Pipe()
		var copying sync.WaitGroup
		copying.Go(func() { _, _ = io.Copy(agentInput{agent}, far) })
		copying.Go(func() {
			_, _ = readOutput(agent, func(data []byte) { _, _ = far.Write(data) })
			_ = far.Close()
		})
		use(near)
		_ = near.Close()
		_ = agent.Close()
		copying.Wait()
		return ctx.Err()
	})
}

// agentInput sends each write as one message.
type agentInput struct{ agent *execPeer }

func (in agentInput) Write(data []byte) (int, error) {
	return len(data), in.agent.write(websocket.BinaryMessage, append([]byte{model.ExecStdin}, data...))
}

func transportOver(conn net.Conn, protocol model.HostProtocol) *http.Transport {
	transport := &http.Transport{
		DialContext:     func(context.Context, string, string) (net.Conn, error) { return conn, nil },
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, // the agent has chosen the peer
		Protocols:       new(http.Protocols),
	}
	transport.Protocols.SetHTTP1(protocol != model.HostH2C)
	transport.Protocols.SetHTTP2(protocol == model.HostHTTPS)
	transport.Protocols.SetUnencryptedHTTP2(protocol == model.HostH2C)
	return transport
}
