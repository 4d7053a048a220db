package commands_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// These tests scale a service down to a task whose node has died.

func TestScaleDownWithALostTask(t *testing.T) {
	for _, tt := range []struct {
		name            string
		nodes, replicas int
		start           time.Duration
		command         string
		warns, serves   bool
	}{
		{"a free node", 3, 2, 40 * time.Second, "scale -d web=1", false, true},
		{"another surplus task makes way", 3, 3, 20 * time.Second, "scale -d web=-2", false, true},
		{"not ready within a minute", 3, 2, 100 * time.Second, "scale -d web=1", false, false},
		{"in the way", 2, 2, 20 * time.Second, "scale -d web=1", true, false},
		{"in the way of an update", 2, 2, 20 * time.Second, "update -d web --replicas 1", true, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			options := peertest.Options{Nodes: tt.nodes, Driver: "docker", OwnOracle: true, Silent: true}
			peertest.Test(t, options, func(t *testing.T, c *peertest.Cluster) {
				c.Play(func(runtime.Spec) fake.Behaviour { return fake.Behaviour{StartTakes: tt.start, Listens: []uint16{80}} })
				job := peertest.Container("web", "web", tt.replicas)
				job.MaxPerNode = 1
				job.StartTimeout = api.Duration(5 * time.Minute)
				c.Run(3*time.Minute, job)
				c.Pass(time.Minute)

				lost, survivor := c.OwnerOf("web.0"), c.OwnerOf("web.1")
				c.Crash(lost)
				c.Pass(25 * time.Second)
				result := runOn(t, survivor.Agent.ServeAPI(), tt.command).Want(t, exit.Done)
				if got := strings.Contains(result.Err, "warning: the healthy task web.1"); got != tt.warns {
					t.Errorf("got the output %q, want a warning: %t", result.Err, tt.warns)
				}

				served := true
				for range 100 {
					c.Pass(time.Second)
					services, err := survivor.Agent.Services(t.Context())
					testkit.Must(t, err)
					served = served && len(services[0].Ports) > 0
				}
				if served != tt.serves {
					t.Errorf("got served throughout: %t, want %t", served, tt.serves)
				}
				c.Holds("one task remains", peertest.Running(1, "web", c.Rest(lost)...))
			})
		})
	}
}
