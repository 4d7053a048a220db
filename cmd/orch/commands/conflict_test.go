package commands_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// These tests change a job on both sides of a partition.

func TestLostChangesAreVoid(t *testing.T) {
	for _, tt := range []struct{ scales, updates int }{{2, 1}, {6, 2}, {1, 3}, {3, 0}, {20, 0}} {
		t.Run(fmt.Sprintf("%d writes against %d", tt.scales, tt.updates), func(t *testing.T) {
			options := peertest.Options{Nodes: 3, Driver: "docker", OwnOracle: true, Silent: true}
			peertest.Test(t, options, func(t *testing.T, c *peertest.Cluster) {
				minority, majority := c.Nodes[0].Agent.ServeAPI(), c.Nodes[1].Agent.ServeAPI()
				runOn(t, majority, "run -d --name web web:1").Want(t, exit.Done)
				c.Pass(time.Minute)

				c.Split(c.Nodes[:1])
				c.Pass(time.Minute)
				for i := range tt.scales {
					runOn(t, minority, fmt.Sprint("scale -d web=", 2+i%2)).Want(t, exit.Done)
				}
				for i := range tt.updates {
					runOn(t, majority, fmt.Sprint("update -d web -e A=", i)).Want(t, exit.Done)
				}
				c.Heal()
				c.Pass(2 * time.Minute)

				lost := 0
				if tt.updates > 0 {
					lost = tt.scales
				}
				history := runOn(t, minority, "history web -o json").Out
				if got := strings.Count(history, `"void"`); got != lost {
					t.Errorf("got %d void versions, want %d:\n%s", got, lost, history)
				}

				isReported := func() bool { return strings.Contains(runOn(t, minority, "status -o json").Out, `"change_lost"`) }
				if got, want := isReported(), tt.updates > 0; got != want {
					t.Fatalf("got an alert: %t, want %t", got, want)
				}
				if tt.updates > 0 {
					runOn(t, minority, "status --dismiss web")
					c.Holds("the alert is dismissed", peertest.Is(isReported, false))
				}
			})
		})
	}
}

func TestCommandWarnsOfAWriteOnTooFewNodes(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3, Silent: true}, func(t *testing.T, c *peertest.Cluster) {
		node := c.Nodes[0].Agent.ServeAPI()
		check := func(command string, want int) {
			t.Helper()
			result := runOn(t, node, command)
			result.Want(t, exit.Done)
			if got := strings.Count(result.Err, "is stored on only 2 of 3 nodes"); got != want {
				t.Errorf("orch %s: got %d warnings, want %d:\n%s", command, got, want, result.Err)
			}
		}

		check("api-token create ci --role read", 0)
		c.Kill(c.Nodes[2])
		c.Pass(time.Minute)
		check("api-token rm ci", 1)
		check("run -d --driver process --name web -- run", 1)
	})
}
