package nodes_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// echoThrough runs a task on server, and returns an address that leads to it through client.
func echoThrough(ctx context.Context, t testing.TB, l *lab.Lab, client, server *lab.Node) string {
	t.Helper()
	job := rig.Sleeper("echo", 1)
	job.Command = []string{rig.TinyProgram(t), "echo", "5432"}
	job.Ports = []api.Port{{Published: 5432}}
	job.Constraints = []string{"node.hostname==" + server.Name}
	rig.Place(ctx, t, l, client, job, rig.Patience)
	return rig.StartForward(ctx, t, client, "", "echo", ":5432").At[0]
}

// echoOn sends a line, and waits that long for it to come back.
func echoOn(conn net.Conn, limit time.Duration) error {
	_ = conn.SetDeadline(time.Now().Add(limit))
	if _, err := fmt.Fprintln(conn, "x"); err != nil {
		return err
	}
	_, err := io.ReadFull(conn, make([]byte, 2))
	return err
}

// awaitEcho returns the first connection to the address that works.
func awaitEcho(ctx context.Context, t testing.TB, address string, limit time.Duration) (conn net.Conn) {
	t.Helper()
	rig.Eventually(ctx, t, "the task answers", limit, func(context.Context) error {
		next, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		t.Cleanup(func() { _ = next.Close() })
		conn = next
		return echoOn(conn, 500*time.Millisecond)
	})
	return conn
}

// The limits leave room for a busy host, and are below the 30 s of libp2p's own keepalive. Package
// presence checks the exact times.
func TestDeadConnectionsAreReplaced(t *testing.T) {
	const limit = 25 * time.Second
	rig.Parallel(t)
	ctx, l := startUnpluggable(t, 3, lab.Config{})
	server, client := l.Nodes()[0], l.Nodes()[2]
	address := echoThrough(ctx, t, l, client, server)
	awaitEcho(ctx, t, address, rig.Patience)

	must(t, l.Cut(ctx, &lab.Cut{From: []*lab.Node{server}, To: []*lab.Node{client}, BothWays: true, Loss: lab.Silence}))
	began := time.Now()
	awaitEcho(ctx, t, address, limit)
	t.Logf("a broken link is bypassed after %v", time.Since(began))

	must(t, l.Mend(ctx))
	rig.Eventually(ctx, t, "the connection is direct again", rig.Patience, func(ctx context.Context) error {
		return direct(ctx, client, server)
	})
	must(t, falseDeaths(ctx, l, began))

	pooled := awaitEcho(ctx, t, address, rig.Patience)
	must(t, echoOn(pooled, limit)) // the task keeps it open
	must(t, l.UnplugHosts(ctx, func() { began = time.Now() }, server))
	if err := echoOn(pooled, limit); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a request to the dead node: got %v, want a reset", err)
	}
	t.Logf("a pooled connection is reset %v after a power cut", time.Since(began))
}
