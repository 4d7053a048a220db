package docker_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerNoDataRaces has agents that are built with the race detector copy, verify and move a volume, fail its task
// over, serve a domain during an update, and send notifications. Their APIs are read all the while.
func TestDockerNoDataRaces(t *testing.T) {
	idle := rig.ParallelLong(t)
	rig.NeedNetwork(t)
	binary, env := rig.DetectRaces(t)
	ctx := rig.Deadline(t, 5*rig.Patience)
	n := newInternetWith(ctx, t, 90*24*time.Hour, "env "+env+" "+binary)
	a, b, c := n.machines[0], n.machines[1], n.machines[2]
	n.resolve(shopName, a, b)
	for _, m := range n.machines {
		keepReading(t, m)
	}
	var l net.Listener
	must(t, inNetwork(n.outside, func() (err error) {
		l, err = net.Listen("tcp", outsideAddress+":0")
		return err
	}))
	hook := rig.NewHookOn(t, l)
	a.Must("orch notify add " + hook.MessageURL + " --heartbeat " + hook.HeartbeatURL + " && orch notify test json")
	// An alert is sent after two minutes, so one begins before all else.
	a.Must("orch run -d --pull never --name unplaced --constraint node.hostname==nowhere tiny:1 sleep")

	a.Must("orch volume create data --node a")
	a.Must("orch run --pull never --name db -v data:/data --copies 2 --copy-every 10s --failover-after 1m " +
		"tiny:1 rows /data/rows")
	a.Shows(ctx, "orch volume ls", `(?s)(copy, \d+s old.*){2}`)
	b.Must("orch volume verify data")
	b.Must("orch move db.0 c")
	c.Shows(ctx, "orch volume ls", `(?s)(copy, \d+s old.*){2}`)
	c.Must("ip link set eth0 down") // its agent lives on, and has to end the task

	// The domain fills the minute until the failover.
	a.Shows(ctx, "orch nodes", `\nc .*unreachable`)
	a.Must("orch run --pull never --name shop --replicas 2 --update-monitor 1s --domain " + shopName + " tiny:1 site 8080")
	n.awaitCertificate(ctx, shopURL, "", a, b)
	n.noneFails(ctx, "during an update", 20, shopURL+"?wait=100ms", []*rig.Machine{a, b}, func() {
		b.Must("orch update shop -e VERSION=2")
	})

	idle()
	a.Shows(ctx, "orch ps --no-trunc db", `running.*started from a snapshot`)
	rig.Eventually(ctx, t, "the receiver hears of an alert", 2*rig.Patience, func(context.Context) error {
		got, _ := hook.Got()
		if !slices.ContainsFunc(got, func(m rig.HookMessage) bool { return len(m.Firing) > 0 }) {
			return fmt.Errorf("it has %+v", got)
		}
		return nil
	})
}

// keepReading reads lists, alerts and metrics from the API of m until the test ends. A node that is cut off may refuse,
// so the test fails only for a path that never answers.
func keepReading(t *testing.T, m *rig.Machine) {
	dial := func(ctx context.Context, _, address string) (net.Conn, error) { return dial(m, ctx, address) }
	client := &http.Client{Transport: &http.Transport{DialContext: dial}}
	var readers sync.WaitGroup
	t.Cleanup(client.CloseIdleConnections)
	t.Cleanup(readers.Wait)
	for _, path := range []string{
		"/v1/nodes", "/v1/jobs", "/v1/tasks", "/v1/services", "/v1/volumes", "/v1/domains", "/v1/receivers",
		"/v1/alerts", "/v1/metrics/cluster", "/metrics",
	} {
		readers.Go(func() {
			ctx := t.Context()
			answered := false
			for lab.Pause(ctx, time.Second) == nil {
				if _, _, err := browse(ctx, client, "http://127.0.0.1:7070"+path); err == nil {
					answered = true
				}
			}
			if !answered && !t.Failed() {
				t.Errorf("%s has never answered GET %s", m.Name, path)
			}
		})
	}
}
