package nodes_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// The load of TestManyFollowers, and what it may cost.
const (
	followers  = 400              // readers of logs
	idlers     = 20               // readers that never read what they asked for
	loudBytes  = 8 << 20          // what they asked for: more than the buffers between hold
	followMemo = 80 << 20         // what they may add to the node's memory; less than the idlers asked for together
	followTime = 2 * rig.Patience // for one reader to get everything
)

// TestManyFollowers has a node send the logs of its tasks to many readers, some of which read
// nothing. The node's memory is bounded, a reader that reads gets everything, and other requests
// are answered while the others still read nothing.
func TestManyFollowers(t *testing.T) {
	rig.Parallel(t)
	ctx, lab := rig.StartLab(t, 1, lab.Config{Env: []string{"GOGC=100"}}) // as users have it; make test is more generous
	n := lab.Nodes()[0]
	loud, calm := rig.Sleeper("loud", 1), rig.Sleeper("calm", 1)
	loud.Command = []string{"sh", "-c",
		fmt.Sprintf("yes $(printf %%0400d 0) | head -c %d; echo; echo the end; exec sleep 100000", loudBytes)}
	calm.Command = []string{"sh", "-c", "echo calm; exec sleep 100000"}
	rig.Submit(ctx, t, n, loud)
	rig.Submit(ctx, t, n, calm)
	rig.Settle(ctx, t, lab, "loud", 1, rig.Patience)
	rig.Settle(ctx, t, lab, "calm", 1, rig.Patience)

	before := resident(ctx, t, n.PID()) // mostly the program itself, whose size is not the subject here
	var readers sync.WaitGroup
	conns := make([]net.Conn, 0, followers)
	defer func() {
		for _, c := range conns {
			c.Close()
		}
		readers.Wait()
	}()
	for i := range followers - 1 {
		task := "calm.0"
		if i < idlers {
			task = "loud.0"
		}
		c := follow(ctx, t, n, task)
		conns = append(conns, c)
		if task == "calm.0" {
			readers.Go(func() { _, _ = io.Copy(io.Discard, c) }) // until it is closed
		}
	}
	last := follow(ctx, t, n, "loud.0")
	conns = append(conns, last)
	got := make(chan error, 1)
	readers.Go(func() { got <- readTo(last, "the end") })

	slowest := time.Duration(0)
	for done := false; !done; {
		select {
		case err := <-got:
			must(t, err)
			done = true
		case <-time.After(20 * time.Millisecond):
		}
		began := time.Now()
		_, err := n.Service().Jobs(ctx)
		must(t, err)
		slowest = max(slowest, time.Since(began))
	}
	used := resident(ctx, t, n.PID()) - before
	t.Logf("%d followers take %d MiB, and the slowest other answer took %s", followers, used>>20, slowest.Round(time.Millisecond))
	if used > followMemo {
		t.Errorf("the followers take %d MiB, want at most %d", used>>20, followMemo>>20)
	}
}

// follow requests the whole log of a task, and follows it.
func follow(ctx context.Context, t *testing.T, n *lab.Node, task string) net.Conn {
	t.Helper()
	var d net.Dialer
	c, err := d.DialContext(ctx, "tcp", n.APIAddr())
	must(t, err)
	// 1.0: the lines as they are, without chunks
	_, err = fmt.Fprintf(c, "GET /v1/tasks/%s/logs?follow&tail=all HTTP/1.0\r\nHost: localhost\r\n\r\n", task)
	must(t, err)
	return c
}

// readTo reads until a line contains the text. At least loudBytes must come before it.
func readTo(c net.Conn, text string) error {
	_ = c.SetReadDeadline(time.Now().Add(followTime)) // of a connection that was just made
	read := 0
	for r := bufio.NewScanner(c); r.Scan(); {
		if strings.Contains(r.Text(), text) {
			if read < loudBytes {
				return fmt.Errorf("it got %d bytes, want %d", read, loudBytes)
			}
			return nil
		}
		read += len(r.Text()) + 1
	}
	return fmt.Errorf("the answer ended after %d bytes", read)
}
