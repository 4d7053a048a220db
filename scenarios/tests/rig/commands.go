package rig

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/util/timing"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// PollCommand is [Eventually] for a check that runs a command, and so has to be repeated less often.
func PollCommand(ctx context.Context, t testing.TB, what string, within time.Duration, ok func(context.Context) error) {
	t.Helper()
	Eventually(ctx, t, what, within, func(ctx context.Context) error {
		began := time.Now()
		err := ok(ctx)
		if err != nil {
			timing.Sleep(ctx, testkit.PauseAfterCommand(time.Since(began)))
		}
		return err
	})
}

// Typist returns a function that runs commands of orch against a node. Each must end with the
// given exit code.
func Typist(ctx context.Context, t testing.TB, l *lab.Lab, n *lab.Node) func(code int, args ...string) lab.Output {
	return func(code int, args ...string) lab.Output {
		t.Helper()
		out, err := l.Orch(ctx, append(args[:1:1], append([]string{"--api", n.APIAddr()}, args[1:]...)...)...)
		must(t, err)
		t.Logf("$ orch %s\n%s%s[%d] %s", strings.Join(args, " "), out.Stdout, out.Stderr, out.Code, out.Took.Round(time.Millisecond))
		if out.Code != code {
			t.Errorf("orch %s: exit code %d, want %d", strings.Join(args, " "), out.Code, code)
		}
		return out
	}
}

// Says checks that a text contains all the words.
func Says(t *testing.T, what, text string, words ...string) {
	t.Helper()
	for _, w := range words {
		if !strings.Contains(text, w) {
			t.Errorf("%s does not say %q:\n%s", what, w, text)
		}
	}
}

// A buffer holds what a program that still runs has written. It is safe for concurrent use.
type Buffer struct {
	mu   sync.Mutex // guards text
	text bytes.Buffer
}

func (b *Buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *Buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// Lines returns an error unless exactly want lines contain the text.
func Lines(out string, want int, text string) error {
	got := 0
	for l := range strings.Lines(out) {
		if strings.Contains(l, text) {
			got++
		}
	}
	if got != want {
		return fmt.Errorf("%d lines with %q, want %d:\n%s", got, text, want, out)
	}
	return nil
}
