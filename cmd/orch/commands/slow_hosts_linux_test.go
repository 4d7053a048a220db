package commands_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"syscall"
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
				disks := breakableDisks(c)
				for i := range disks {
					disks[i].delay.Store(int64(4 * time.Second))
					defer disks[i].delay.Store(0)
				}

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

// A disk makes the writes of a node's table slow, or fail.
type disk struct {
	delay atomic.Int64
	full  atomic.Bool
}

// breakableDisks gives each node a disk, and returns them in the order of the nodes.
func breakableDisks(c *peertest.Cluster) []disk {
	disks := make([]disk, len(c.Nodes))
	c.Reconfigure(func(n *peertest.Node, cfg *peer.Config) {
		d := &disks[slices.Index(c.Nodes, n)]
		cfg.BeforeWrite = func() error {
			time.Sleep(time.Duration(d.delay.Load()))
			if d.full.Load() {
				return syscall.ENOSPC
			}
			return nil
		}
	})
	return disks
}

func TestWritesOnFullDisks(t *testing.T) {
	project := clitest.Save(t, "services:\n  db: {image: db}\n  app: {image: app, depends_on: [db]}\n")
	job := clitest.Save(t, `{"name": "filed", "image": "web:1"}`)
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: nodes, Volumes: true, OwnOracle: true}, func(t *testing.T, c *peertest.Cluster) {
				disks := breakableDisks(c)
				setFull := func(full bool) {
					for i := range disks {
						disks[i].full.Store(full)
					}
				}
				first, last := c.Nodes[0].Agent.ServeAPI(), c.Nodes[nodes-1].Agent.ServeAPI()
				for _, line := range []string{
					"run --name web web:1", "run --name a web:1", "run --name b web:1", "run --name c web:1",
					"run --name idle web:1", "stop idle", "deploy -p shop -f " + project, "deploy -p blog -f " + project,
				} {
					runOn(t, first, line).Want(t, exit.Done)
				}

				c.Pass(time.Minute)
				setFull(true)
				defer setFull(false)
				const notStored = "may still take effect"
				node := c.Nodes[nodes-1].Name
				repeatable := []string{
					"scale -d web=0", "stop c", "apply -d -f " + job, "secret create key " + job, "compose -p shop -f " + project + " stop",
					"node label " + node + " zone=a", "node cordon " + node, "deploy -p new -f " + project,
				}
				for _, line := range append(repeatable, "volume create extra --node "+node) {
					runOn(t, first, line).Want(t, exit.Error, notStored)
					c.Pass(time.Second)
					runOn(t, last, line).Want(t, exit.Error, notStored)
				}
				runOn(t, first, "rm a b").Want(t, exit.Error, notStored)
				runOn(t, first, "api-token create ci --role admin").Want(t, exit.Error, notStored)
				runOn(t, first, "compose -p blog -f "+project+" down").Want(t, exit.Error, notStored)
				runOn(t, first, "stop idle").Want(t, exit.Done)

				for _, name := range []string{"a", "b", "c", "shop-app", "shop-db", "blog-app", "blog-db"} {
					c.Within(time.Minute, name+" stops", peertest.Running(0, name, c.Nodes...))
				}

				setFull(false)
				c.Pass(time.Minute)
				runOn(t, first, "node resume "+node).Want(t, exit.Done)
				runOn(t, first, "rm a").Want(t, exit.NotFound)
				for _, line := range repeatable[:len(repeatable)-1] {
					runOn(t, first, line).Want(t, exit.Done)
				}
			})
		})
	}
}

func TestFullNodeWaitsForSlowDisksOfOthers(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2, Volumes: true, OwnOracle: true}, func(t *testing.T, c *peertest.Cluster) {
		disks := breakableDisks(c)
		c.Pass(time.Minute)
		disks[0].full.Store(true)
		defer disks[0].full.Store(false)
		disks[1].delay.Store(int64(4 * time.Second))
		defer disks[1].delay.Store(0)

		runOn(t, c.Nodes[0].Agent.ServeAPI(), "run -d --name web web:1").Want(t, exit.Done, "stored on only 1 of 2 nodes")
	})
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
