package taskexec_test

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// execIn runs words in a task from n, with this input, and returns what they write to stdout.
func execIn(c *peertest.Cluster, n *peertest.Node, name, input string, words ...string) (string, error) {
	var out bytes.Buffer
	_, err := n.Agent.Exec(c.T.Context(), name, api.Exec{Command: words, Stdin: input != ""},
		api.ExecClient{Stdin: strings.NewReader(input), Stdout: &out, Stderr: &out})
	return out.String(), err
}

// A command runs from every node, in the named task or in the only one of a job.
func TestClusterExec(t *testing.T) {
	peertest.Short(t)
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(10*time.Second, peertest.Service("web", 3), peertest.Service("db", 1))
		input := strings.Repeat("abcdefgh", 100_000)
		for _, n := range c.Nodes {
			for _, name := range []string{"web.0", "web.1@1", "web.2", "db", "db.0"} {
				got, err := execIn(c, n, name, input, "cat", name)
				if want := "cat " + name + "\n" + input; got != want || err != nil {
					t.Errorf("%s from %s: got %d bytes and %v, want %d", name, n.Name, len(got), err, len(want))
				}
			}
		}
		for _, want := range []struct {
			name string
			code api.Code
			text string
		}{
			{"web", api.AmbiguousName, "3 tasks of job web are running"},
			{"web.3", api.TaskNotFound, "job web has no task 3"},
			{"web.0@2", api.NotRunning, "attempt web.0@2 is not running; the latest attempt is web.0@1"},
			{"mail", api.JobNotFound, `"mail"`},
			{"web.x", api.Invalid, "invalid task"},
		} {
			if _, err := execIn(c, c.Nodes[1], want.name, "", "date"); api.CodeOf(err) != want.code ||
				!strings.Contains(err.Error(), want.text) {
				t.Errorf("%s: got %v, want %s with %q", want.name, err, want.code, want.text)
			}
		}
		c.StopJob(c.Nodes[0], "db")
		c.Settle(10*time.Second, c.Nodes...)
		if e := c.Refused(api.NotRunning)(execIn(c, c.Nodes[2], "db.0", "", "date")); e.Hint != "to start the job, run: orch restart db" {
			t.Errorf("in a stopped task: got %#v, want how to start it", e)
		}
	})
}

// If the node of a task is dead or hangs, the caller soon learns that. If it dies while
// the command runs, too.
func TestClusterExecWithoutTheNode(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		j := peertest.Service("web", 3)
		j.OnPartition = "freeze" // so that its tasks are not replaced
		c.Run(10*time.Second, j)
		there := c.OwnerOf("web.2")
		from := c.Rest(there)[0]
		ended := execWait(from, t.Context(), "web.2")
		c.Crash(there)
		c.Want["web"] = 2
		if err := <-ended; api.CodeOf(err) != api.NodeUnreachable {
			t.Errorf("a node that dies: got %v, want %s", err, api.NodeUnreachable)
		}
		c.Says("web.2", func(t api.Task) bool { return t.State == api.Lost })
		begun := time.Now()
		if _, err := execIn(c, from, "web.2", "", "date"); api.CodeOf(err) != api.NodeUnreachable || time.Since(begun) > time.Second {
			t.Errorf("a dead node: got %v after %v, want %s at once", err, time.Since(begun), api.NodeUnreachable)
		}
	})
}

// When the client goes away, the command on the other node ends.
func TestClusterExecClientGone(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(10*time.Second, peertest.Service("web", 1))
		from := c.Rest(c.OwnerOf("web.0"))[0]
		ctx, cancel := context.WithCancel(t.Context())
		ended := execWait(from, ctx, "web")
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want %v", err, context.Canceled)
		}
	})
}

// execWait runs a command that does not end by itself, and returns when it has begun. The channel gets
// the result of the call.
func execWait(n *peertest.Node, ctx context.Context, name string) <-chan error {
	begun, ended := make(closer), make(chan error, 1)
	go func() {
		_, err := n.Agent.Exec(ctx, name, api.Exec{Command: []string{"wait"}}, api.ExecClient{Stdout: begun, Stderr: begun})
		ended <- err
	}()
	<-begun
	return ended
}

// closer is closed by the first write.
type closer chan struct{}

func (c closer) Write(b []byte) (int, error) {
	close(c)
	return len(b), nil
}
