package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/muster-cloud/muster/client"
)

// progress shows the progress of an operation: on a terminal as one updated line, otherwise as one line per status.
type progress struct {
	w       io.Writer
	live    bool
	began   time.Time
	cancel  context.CancelFunc
	stopped chan struct{}

	mu   sync.Mutex
	text string
	kept string // the last text that keep printed
}

const progressPause = 250 * time.Millisecond

// startProgress shows the current state. stop ends the display and waits for its goroutine.
func startProgress(ctx context.Context, w io.Writer, text string) *progress {
	ctx, cancel := context.WithCancel(ctx)
	p := &progress{w: w, live: isTerminal(w), began: time.Now(), cancel: cancel, stopped: make(chan struct{})}
	p.show(text)
	go p.tick(ctx)
	return p
}

// instanceProgress describes the state of an instance.
func instanceProgress(i *client.Instance) string {
	text := fmt.Sprintf("%s %s", i.ID, i.Status)
	if node := nodeOf(i); node != "" {
		text += " on " + node
	}
	if i.StatusReason != "" {
		text += ": " + i.StatusReason
	}
	return text
}

// show updates the state.
func (p *progress) show(text string) {
	text = oneLine(text)
	p.mu.Lock()
	defer p.mu.Unlock()
	if text == p.text || strings.HasPrefix(p.text, text+":") { // only the reason was removed
		return
	}
	p.text = text
	if !p.live {
		_, _ = fmt.Fprintln(p.w, text)
	}
}

// keep prints the state in full above the updated line, if a terminal is too narrow for it. It does not repeat a text.
func (p *progress) keep() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.live || p.text == p.kept || cut(p.text, columnsOf(p.w)-1) == p.text {
		return
	}
	p.kept = p.text
	_, _ = fmt.Fprint(p.w, "\r\x1b[K", p.text, "\n")
}

// tick updates the elapsed seconds on a terminal.
func (p *progress) tick(ctx context.Context) {
	defer close(p.stopped)
	if !p.live {
		return
	}
	ticker := time.NewTicker(progressPause)
	defer ticker.Stop()
	for {
		p.draw()
		select {
		case <-ctx.Done():
			_, _ = fmt.Fprint(p.w, "\r\x1b[K")
			return
		case <-ticker.C:
		}
	}
}

func (p *progress) draw() {
	p.mu.Lock()
	defer p.mu.Unlock()
	text := fmt.Sprintf("%s (%ds)", p.text, int(time.Since(p.began).Seconds()))
	_, _ = fmt.Fprint(p.w, "\r\x1b[K", cut(text, columnsOf(p.w)-1))
}

// stop removes the line.
func (p *progress) stop() {
	p.cancel()
	<-p.stopped
}

// cut shortens text to most characters. A line that wraps could not be rewritten.
func cut(text string, most int) string {
	if runes := []rune(text); len(runes) > most {
		return string(runes[:max(most, 0)])
	}
	return text
}
