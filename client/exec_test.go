package client_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// session plays the server's part of a command's session, as server and agent in one.
type session struct {
	*websocket.Conn
}

func (s session) say(kind byte, payload string) {
	_ = s.WriteMessage(websocket.BinaryMessage, append([]byte{kind}, payload...))
}

func (s session) exit(code int) {
	b, _ := json.Marshal(model.ExecExited{Code: code})
	s.say(model.ExecExit, string(b))
}

// next is the next message of a kind; empty: the client has gone.
func (s session) next(kind byte) string {
	for {
		_, message, err := s.ReadMessage()
		if err != nil {
			return ""
		}
		if len(message) > 0 && message[0] == kind {
			return string(message[1:])
		}
	}
}

// sessions serves each command's session by play, over one of the protocols.
func sessions(t *testing.T, play func(session), protocols ...string) *client.Client {
	return serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		upgrader := websocket.Upgrader{Subprotocols: protocols}
		conn, err := upgrader.Upgrade(w, r, nil)
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		if _, _, err := conn.ReadMessage(); err != nil { // what to run
			t.Error(err)
		}
		play(session{conn})
	}), client.Options{})
}

// slow takes a piece of output each so many minutes.
type slow struct {
	bytes.Buffer
	pause time.Duration
}

func (s *slow) Write(b []byte) (int, error) {
	time.Sleep(s.pause)
	return s.Buffer.Write(b)
}

// A session is as long as its command, with a server of any version.
func TestExec_StaysWhileTheServerLives(t *testing.T) {
	// pings sends a ping each 20 s and ends the session when one has no answer until the next.
	pings := func(s session, times int) {
		answers := make(chan struct{}, 1)
		s.SetPongHandler(func(string) error { answers <- struct{}{}; return nil })
		gone := make(chan struct{})
		go func() { defer close(gone); s.next(255) }()
		for range times {
			_ = s.WriteControl(websocket.PingMessage, []byte("x"), time.Now().Add(time.Second))
			time.Sleep(20 * time.Second)
			select {
			case <-answers:
			default:
				t.Error("a ping has no answer")
				_ = s.Close()
			}
		}
		s.exit(7)
		<-gone
	}
	for name, c := range map[string]struct {
		protocol string
		says     int           // bytes at the start
		pause    time.Duration // of who reads them
	}{
		"quiet":                       {model.ExecFlowProtocol, 0, 0},
		"quiet, an older server":      {model.ExecProtocol, 0, 0},
		"its output is not taken":     {model.ExecFlowProtocol, 512 << 10, 9 * time.Minute},
		"the same of an older server": {model.ExecProtocol, 512 << 10, 9 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				api := sessions(t, func(s session) {
					for sent := 0; sent < c.says; sent += 1 << 10 {
						s.say(model.ExecStdout, strings.Repeat("x", 1<<10))
					}
					pings(s, 30) // ten minutes
				}, c.protocol)
				out := &slow{pause: c.pause / max(1, time.Duration(c.says/(model.MaxExecMessage-1)))}
				exited, err := api.Exec(t.Context(), "i-1", model.ExecRequest{Command: []string{"x"}}, client.ExecStreams{Stdout: out})
				if err != nil || exited.Code != 7 || out.Len() != c.says {
					t.Errorf("%d bytes came, then %+v, %v", out.Len(), exited, err)
				}
			})
		})
	}
}

func TestExec_LeavesASilentServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gone := make(chan struct{})
		api := sessions(t, func(s session) { <-gone }, model.ExecFlowProtocol)
		began := time.Now()
		_, err := api.Exec(t.Context(), "i-1", model.ExecRequest{Command: []string{"x"}}, client.ExecStreams{})
		close(gone)
		if model.CodeOf(err) != model.Unavailable || time.Since(began) != 50*time.Second {
			t.Errorf("after %s: %v", time.Since(began), err)
		}
	})
}

// An end sends as much as the other end accepts, and continues to read meanwhile.
func TestServeExec_SendsWhatTheCallerTakes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const window = 100_000
		got := 0
		api := sessions(t, func(s session) {
			grant := func() { s.say(model.ExecCredit, `{"bytes": 100000}`) }
			grant()
			for got < 10*window {
				kind, message, err := s.ReadMessage()
				if err != nil {
					t.Error(err)
					return
				}
				if kind == websocket.BinaryMessage && message[0] == model.ExecStdout {
					if got += len(message) - 1; got%window == 0 && got < 10*window {
						for range 30 { // ten minutes
							time.Sleep(20 * time.Second)
							_ = s.WriteMessage(websocket.BinaryMessage, nil)
						}
						s.say(model.ExecResize, `{"rows": 1, "columns": 2}`)
						grant()
					}
				}
			}
			s.next(model.ExecExit)
		}, model.ExecFlowProtocol)
		err := api.ServeExec(t.Context(), "s", func(ctx context.Context, streams client.ExecStreams) model.ExecExited {
			if _, err := io.Copy(streams.Stdout, strings.NewReader(strings.Repeat("x", 10*window))); err != nil || ctx.Err() != nil {
				t.Errorf("writing: %v, %v", err, ctx.Err())
			}
			if size := <-streams.Resize; size.Columns != 2 {
				t.Errorf("the terminal has the size %v", size)
			}
			return model.ExecExited{}
		})
		if err != nil || got != 10*window {
			t.Errorf("%d bytes came: %v", got, err)
		}
	})
}
