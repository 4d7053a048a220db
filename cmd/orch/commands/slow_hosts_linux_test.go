package commands_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// These tests check that commands do not take a late or failed answer for a negative one.

func TestWritesOnSlowDisks(t *testing.T) {
	file := clitest.Save(t, "services:\n  db: {image: db, volumes: [\"data:/data\"]}\nvolumes:\n  data:\n")
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: nodes, Volumes: true, OwnOracle: true}, func(t *testing.T, c *peertest.Cluster) {
				var delay atomic.Int64
				c.Reconfigure(func(_ *peertest.Node, cfg *peer.Config) {
					cfg.BeforeWrite = func() error {
						time.Sleep(time.Duration(delay.Load()))
						return nil
					}
				})
				delay.Store(int64(4 * time.Second))
				defer delay.Store(0)

				dial := c.Nodes[0].Agent.ServeAPI()
				last := c.Nodes[nodes-1].Name
				for _, line := range []string{
					"run --name web web:1", "scale web=2", "scale web=2", "update web -e A=1", "stop web", "rm web",
					"run --rm web:1 true",
					"secret create key " + file, "secret rm key", "api-token create ci --role admin",
					"node label " + last + " zone=a", "node cordon " + last, "node resume " + last,
					"volume create extra --node " + last, "volume rm extra", "deploy --atomic -p shop -f " + file,
				} {
					if got := runOn(t, dial, line); got.Code != exit.Done {
						t.Errorf("got\n%swant the exit code 0", got.Transcript())
					}
				}
			})
		})
	}
}

func TestSilentCopyIsNotAMissingCopy(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.runWithCopy()
		r.Nodes[1].SetEngineFaults(peertest.EngineFaults{Delay: time.Minute})
		defer r.Nodes[1].RepairEngine()

		_, err := r.Nodes[2].Agent.CreateVolume(t.Context(), api.VolumeCreation{Name: "old", From: "app"})
		if got := api.CodeOf(err); got != api.NodeUnreachable {
			t.Errorf("got %s (%v), want %s", got, err, api.NodeUnreachable)
		}
	})
}

func TestFailedLookupDoesNotHideALostVolume(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.runWithCopy()
		r.must("stop db")
		testkit.Must(t, r.Nodes[0].Volumes.Prune("app"))

		r.Nodes[0].FailNextCall("LostVolumes")
		if got, err := r.Nodes[0].Agent.CreateVolume(t.Context(), api.VolumeCreation{Name: "app", Node: "n0"}); err == nil {
			t.Errorf("got %+v, want an error, because the copy has the data", got)
		}
	})
}
