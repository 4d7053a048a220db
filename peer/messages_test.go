package peer_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// These tests check that the messages about a fault name its true cause.

func TestBlockedPortBlamesNoHealthyNode(t *testing.T) {
	for i := range 3 {
		t.Run(fmt.Sprint("n", i), func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
				blocked := c.Nodes[i]
				for _, n := range c.Rest(blocked) {
					c.Pass(8 * time.Second) // nodes do not notice at the same time
					c.Net.BlockPort(n.Name, blocked.Name, 7072)
					c.Net.BlockPort(blocked.Name, n.Name, 7072)
				}

				named := map[string]bool{}
				for range 120 {
					c.Pass(time.Second)
					for _, n := range c.Nodes {
						alerts, err := n.Agent.Alerts(t.Context())
						testkit.Must(t, err)
						for _, alert := range alerts {
							if alert.Kind == api.AlertNodeCutOff {
								named[alert.Node] = true
							}
						}
					}
				}
				if len(named) != 1 || !named[blocked.Name] {
					t.Errorf("got alerts about %v, want only %s", named, blocked.Name)
				}
			})
		})
	}
}

func TestMoveBlamesHungDisk(t *testing.T) {
	job := withVolume()
	job.Copies = 2
	for name, tt := range map[string]struct {
		onSource    bool
		engineDelay time.Duration
		want        string
	}{
		"source":                {onSource: true, want: "the disk of %s has failed"},
		"target":                {want: "%s: its disk has failed"},
		"target and its engine": {engineDelay: 5 * time.Minute, want: "the disk of %s has failed"},
	} {
		t.Run(name, func(t *testing.T) {
			withBreakable(t, job, func(t *testing.T, b breakable) {
				target, asked := b.Rest(b.victim)[0], b.Rest(b.victim)[1]
				hung := target
				if tt.onSource {
					hung = b.victim
				}
				b.set(hungDisk, hung)
				hung.SetEngineFaults(peertest.EngineFaults{Delay: tt.engineDelay})
				defer hung.RepairEngine()
				b.Pass(time.Minute)

				task, err := asked.Agent.MoveTask(t.Context(), "db.0", api.Moving{Node: target.Name})
				got, want := fmt.Sprint(task.Moves, err), fmt.Sprintf(tt.want, hung.Name)
				if !strings.Contains(got, want) || strings.Contains(strings.ToLower(got), "docker") {
					t.Errorf("got %q, want %q and no word of Docker", got, want)
				}
			})
		})
	}
}
