package nodes_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestNATDropsLargePackets has a home whose router begins to drop full packets, which costs no node its life, and later also much smaller
// ones. A second home joins through such a router. Large jobs and logs pass all the same, and an alert names the cause while it lasts.
func TestNATDropsLargePackets(t *testing.T) {
	idle := rig.ParallelLong(t)
	ctx, l := newNATLab(t, rig.SlowUplink, lab.Config{Places: lab.Places(3)})
	must(t, l.Start(ctx, 2))
	began, server, first := time.Now(), l.Nodes()[0], l.Nodes()[1]
	user := onlookerAt(t, server)
	idle()

	must(t, l.Home(lab.Home1).DropAbove(ctx, 1400))
	passesLarge(ctx, t, l, server, first, "usual")
	user.Follows(ctx, api.AlertPathMTU, 0, "drops large packets between n1 and n2:", "MTU")
	must(t, falseDeaths(ctx, l, began))

	must(t, l.Home(lab.Home1).DropAbove(ctx, 900))
	passesLarge(ctx, t, l, server, first, "narrower")

	must(t, l.Home(lab.Home2).DropAbove(ctx, 900))
	other := addStopped(ctx, t, l)
	joinThrough(ctx, t, l, other, server)
	passesLarge(ctx, t, l, first, other, "relayed")

	must(t, l.Home(lab.Home1).DropAbove(ctx, 1500))
	must(t, l.Home(lab.Home2).DropAbove(ctx, 1500))
	user.Awaits(ctx, api.AlertOnlyRelay)
}

// passesLarge has one node run a job of over 3 KB on another, and read as long a line from its log, which takes the data connection.
func passesLarge(ctx context.Context, t *testing.T, l *lab.Lab, from, to *lab.Node, name string) {
	t.Helper()
	var text strings.Builder
	for text.Len() < 3<<10 {
		text.WriteString(rand.Text())
	}
	job := rig.Sleeper(name, 1)
	job.Command = []string{"sh", "-c", "echo " + text.String() + "; exec sleep 100000"}
	job.Constraints = []string{"node.hostname==" + to.Name}
	_, err := from.Service().Submit(ctx, job, api.WriteOptions{}) // the other node may not have it in time
	must(t, err)
	rig.Settle(ctx, t, l, name, 1, rig.Patience)
	rig.Eventually(ctx, t, from.Name+" has the log of "+name, rig.Patience, func(ctx context.Context) error {
		out, err := l.Orch(ctx, "logs", "--api", from.APIAddr(), name+".0")
		if err == nil && !strings.Contains(out.Stdout, text.String()) {
			err = fmt.Errorf("got %+v, want the long line", out)
		}
		return err
	})
}

// TestNATNewAddress gives a home another address while a server has streams open to it. As soon as the home reaches the server again, the
// server reaches the home at its first try: it does not wait for the old data connection to time out.
func TestNATNewAddress(t *testing.T) {
	rig.Parallel(t)
	ctx, l := newNATLab(t, rig.SlowUplink, lab.Config{Places: lab.Places(3)})
	must(t, l.Start(ctx, 2))
	server, home := l.Nodes()[0], l.Nodes()[1]
	onServer, atHome := greeter(ctx, t, l, server), greeter(ctx, t, l, home)
	awaitTraffic(ctx, t, l, server, atHome)
	for range 3 {
		holdLog(ctx, server, atHome)
	}

	must(t, l.Home(lab.Home1).ChangeAddr(ctx))
	awaitTraffic(ctx, t, l, home, onServer)
	must(t, l.AwaitReady(ctx))
	must(t, reaches(ctx, l, server, atHome))
}

// holdLog has n follow the log of a job of greeter until ctx ends. It returns once the stream is open, or has failed.
func holdLog(ctx context.Context, n *lab.Node, job string) {
	open := make(chan struct{})
	opened := sync.OnceFunc(func() { close(open) })
	go func() {
		defer opened()
		_ = n.Service().Logs(ctx, []string{job + ".0"}, api.LogOptions{Tail: 1, Follow: true}, func(api.LogLine) error {
			opened()
			return nil
		})
	}()
	<-open
}
