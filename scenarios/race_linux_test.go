package scenarios_test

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
)

// TestDockerNoDataRaces has agents that are built with the race detector copy, verify and move a volume, fail its task
// over, serve a domain during an update, and send notifications. Their APIs are read all the while.
func TestDockerNoDataRaces(t *testing.T) {
	idle := parallelLong(t)
	needNetwork(t)
	binary, env := detectRaces(t)
	ctx := deadline(t, 5*patience)
	n := newInternetWith(ctx, t, 90*24*time.Hour, "env "+env+" "+binary)
	a, b, c := n.machines[0], n.machines[1], n.machines[2]
	n.resolve(shopName, a, b)
	for _, m := range n.machines {
		keepReading(t, m)
	}
	var l net.Listener
	must(t, n.outside.inNetwork(func() (err error) {
		l, err = net.Listen("tcp", outsideAddress+":0")
		return err
	}))
	hook := newHookOn(t, l)
	a.must("orch notify add " + hook.messageURL + " --heartbeat " + hook.heartbeatURL + " && orch notify test json")
	// An alert is sent after two minutes, so one begins before all else.
	a.must("orch run -d --pull never --name unplaced --constraint node.hostname==nowhere tiny:1 sleep")

	a.must("orch volume create data --node a")
	a.must("orch run --pull never --name db -v data:/data --copies 2 --copy-every 10s --failover-after 1m " +
		"tiny:1 rows /data/rows")
	a.shows(ctx, "orch volume ls", `(?s)(copy, \d+s old.*){2}`)
	b.must("orch volume verify data")
	b.must("orch move db.0 c")
	c.shows(ctx, "orch volume ls", `(?s)(copy, \d+s old.*){2}`)
	c.must("ip link set eth0 down") // its agent lives on, and has to end the task

	// The domain fills the minute until the failover.
	a.shows(ctx, "orch nodes", `\nc .*unreachable`)
	a.must("orch run --pull never --name shop --replicas 2 --update-monitor 1s --domain " + shopName + " tiny:1 site 8080")
	n.awaitCertificate(ctx, shopURL, "", a, b)
	n.noneFails(ctx, "during an update", 20, shopURL+"?wait=100ms", []*machine{a, b}, func() {
		b.must("orch update shop -e VERSION=2")
	})

	idle()
	a.shows(ctx, "orch ps --no-trunc db", `running.*started from a snapshot`)
	eventually(ctx, t, "the receiver hears of an alert", 2*patience, func(context.Context) error {
		got, _ := hook.got()
		if !slices.ContainsFunc(got, func(m hookMessage) bool { return len(m.Firing) > 0 }) {
			return fmt.Errorf("it has %+v", got)
		}
		return nil
	})
}

// keepReading reads lists, alerts and metrics from the API of m until the test ends. A node that is cut off may refuse,
// so the test fails only for a path that never answers.
func keepReading(t *testing.T, m *machine) {
	dial := func(ctx context.Context, _, address string) (net.Conn, error) { return m.dial(ctx, address) }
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
				t.Errorf("%s has never answered GET %s", m.name, path)
			}
		})
	}
}
