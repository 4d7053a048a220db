package year

import (
	"context"
	"io"
	"net"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
)

// requestLimit is how long the client waits for one node. It can ask all of them between two tries.
const requestLimit = time.Second

// send begins a request to the job of s, and notes in s whether it is answered. It asks one node after the other.
func (y *year) send(job string, s *service) {
	var agents []*peertest.Agent
	for _, m := range y.those((*machine).reachable) {
		agents = append(agents, m.Agent)
	}
	go func() {
		answered := slices.ContainsFunc(agents, func(a *peertest.Agent) bool { return isAnswered(y.t.Context(), a, job) })
		s.unanswered.Store(!answered)
	}()
}

// isAnswered sends a request to a job the way that orch port-forward takes, and reports whether a task of that job answers.
func isAnswered(ctx context.Context, through *peertest.Agent, job string) bool {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	conn, err := through.DialTask(ctx, job, 80, "the client")
	if err != nil {
		return false
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	if _, err := io.WriteString(conn, "?"); err != nil {
		return false
	}
	answer, err := io.ReadAll(conn)
	return err == nil && string(answer) == job
}

// dialContainer connects to a container of m. One that runs answers the first byte with the name of its job, and hangs up.
func (m *machine) dialContainer(id string) (net.Conn, error) {
	found := where(m.running(""), func(c runtime.Container) bool { return c.ID == id })
	if len(found) == 0 {
		return nil, syscall.ECONNREFUSED
	}
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		if _, err := far.Read(make([]byte, 1)); err == nil {
			_, _ = io.WriteString(far, found[0].Labels.Job) // the client notices a failure
		}
	}()
	return pipeEnd{near}, nil
}

// A pipeEnd stands for a TCP connection. The client ends its writing only when it hangs up.
type pipeEnd struct{ net.Conn }

func (p pipeEnd) CloseWrite() error { return p.Close() }

// The container runs all the time, so only requests show the outages. None of them lasts for ten minutes.
func TestReceiverIsToldOfHalfAnHourOfShortOutages(t *testing.T) {
	script := func(y *year) {
		y.play("orch run --name a --constraint node.hostname==m2 a:1")
		for range 4 {
			y.idle(80 * time.Second)
			if got := y.client.services["a"].down; got != 0 {
				y.fail("a has been unreachable for %s, want that it answers", got)
			}
			y.do("kill m2")
			y.idle(8 * time.Minute)
			y.do("boot m2")
		}
	}
	inYear(t, setup{machines: 2}, script)
}
