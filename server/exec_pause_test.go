package server_test

import (
	"bytes"
	"context"
	"io"
	"sync"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

const (
	// shortPing makes a server give up a subscriber that has been silent for 8 s, and the end of a session after 10 s.
	// An answer to a ping may then be 4 s late, which leaves room for a busy machine.
	shortPing = 4 * time.Second
	// long is longer than that.
	long = 12 * time.Second
	// much is several times what the ends of a session hold.
	much = 8 << 20
)

// waiting is a reader that has nothing to say for a while, and then data.
type waiting struct {
	data  io.Reader
	until <-chan time.Time
}

func (w *waiting) Read(b []byte) (int, error) {
	if w.until != nil {
		<-w.until
		w.until = nil
	}
	return w.data.Read(b)
}

// paused is a writer that takes nothing for a while.
type paused struct {
	bytes.Buffer
	until <-chan time.Time
}

func (p *paused) Write(b []byte) (int, error) {
	if p.until != nil {
		<-p.until
		p.until = nil
	}
	return p.Buffer.Write(b)
}

// A session lives for as long as its ends do, whatever they send and take meanwhile.
func TestExec_OutlastsPauses(t *testing.T) {
	tier.Require(t, tier.Gate)
	t.Parallel()
	s := open(t, server.Options{PingInterval: shortPing})
	stop := run(t, s)
	t.Cleanup(func() { _ = stop() }) // after the cases, which run at once
	c := connect(t, s)
	commands := map[string]execute{
		"ends": func(context.Context, model.ExecRequest, client.ExecStreams) model.ExecExited {
			return model.ExecExited{}
		},
		"quiet": func(ctx context.Context, _ model.ExecRequest, _ client.ExecStreams) model.ExecExited {
			select {
			case <-time.After(long):
				return model.ExecExited{Code: 7}
			case <-ctx.Done():
				return model.ExecExited{Code: 1}
			}
		},
		"writes": func(_ context.Context, _ model.ExecRequest, streams client.ExecStreams) model.ExecExited {
			n, _ := streams.Stdout.Write(make([]byte, much))
			return model.ExecExited{Code: 7 * n / much}
		},
		"reads late": func(_ context.Context, _ model.ExecRequest, streams client.ExecStreams) model.ExecExited {
			n, _ := io.Copy(streams.Stdout, &waiting{streams.Stdin, time.After(long)})
			return model.ExecExited{Code: 7 * int(n) / much}
		},
		"writes without reading": func(_ context.Context, _ model.ExecRequest, streams client.ExecStreams) model.ExecExited {
			n, _ := io.Copy(streams.Stdout, &waiting{bytes.NewReader(make([]byte, much)), time.After(long)})
			return model.ExecExited{Code: 7 * int(n) / much}
		},
	}
	id := withAgent(t, c, func(ctx context.Context, request model.ExecRequest, streams client.ExecStreams) model.ExecExited {
		return commands[request.Command[0]](ctx, request, streams)
	})
	eventually(t, "the agent has come", func() bool {
		_, err := c.Exec(t.Context(), id, model.ExecRequest{Command: []string{"ends"}}, client.ExecStreams{})
		return err == nil
	})
	// With t.Parallel, a case could start after its pause has ended.
	var cases sync.WaitGroup
	defer cases.Wait()
	for name, test := range map[string]struct {
		command string
		stdin   io.Reader
		pause   time.Duration // of who reads the output
		comes   int
	}{
		"nothing is sent":                       {"quiet", nil, 0, 0},
		"input that is late":                    {"reads late", &waiting{bytes.NewReader(make([]byte, much)), time.After(2 * long)}, 0, much},
		"input that is not taken":               {"reads late", bytes.NewReader(make([]byte, much)), 0, much},
		"output that is not taken":              {"writes", nil, long, much},
		"neither is taken":                      {"reads late", bytes.NewReader(make([]byte, much)), long, much},
		"input is left over, output comes late": {"writes without reading", bytes.NewReader(make([]byte, much)), 0, much},
	} {
		cases.Go(func() {
			t.Run(name, func(t *testing.T) {
				out := paused{}
				if test.pause > 0 {
					out.until = time.After(test.pause)
				}
				exited, err := c.Exec(t.Context(), id, model.ExecRequest{Command: []string{test.command}}, client.ExecStreams{Stdin: test.stdin, Stdout: &out})
				if err != nil || exited.Code != 7 || out.Len() != test.comes {
					t.Errorf("%d bytes came, then %+v, %v", out.Len(), exited, err)
				}
			})
		})
	}
}
