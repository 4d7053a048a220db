package peer_test

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// shortRetention is for how long tombstones last after shortenRetention.
const shortRetention = 30 * time.Second

// shortenRetention restarts all agents with shortRetention, and runs the job "web".
func shortenRetention(c *peertest.Cluster) {
	c.Retention = shortRetention
	c.Restart(c.Nodes...)
	c.Settle(time.Minute, c.Nodes...)
	c.Run(time.Minute, peertest.Service("web", 1))
	c.Pass(5 * time.Second) // until all is on all disks
}

// A tombstone stays until each member has it. Then it goes with the records of its slots.
func TestClusterTombstoneWaitsForAMember(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		shortenRetention(c)
		here := c.Nodes[0]
		c.Crash(c.Nodes[1])
		c.RemoveJob(here, "web")
		c.Pass(2 * shortRetention)
		c.Holds("the tombstone stays", hasRecords(true, "j/web", here))
		c.RestartAll()
		c.Within(time.Minute, "the tombstone goes", hasRecords(false, "j/web", c.Nodes...))
		c.Holds("the slots have gone", hasRecords(false, "a/web", c.Nodes...))
	})
}

// The records of slots go when their job gets another incarnation.
func TestClusterDropsSlotsOfAnEarlierIncarnation(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1}, func(t *testing.T, c *peertest.Cluster) {
		n := c.Nodes[0]
		first := c.Submit(n, peertest.Service("web", 1))
		slots := fmt.Sprintf("a/web/%d/", first.CreatedAt.UnixMilli())
		c.Settle(time.Minute, n)
		c.Holds("the slot has a record", hasRecords(true, slots, n))
		c.RemoveJob(n, "web")
		c.Run(time.Minute, peertest.Service("web", 1))
		c.Holds("the record has gone", hasRecords(false, slots, n))
	})
}

// A tombstone does not wait for a member that has been away for a week, although no agent has run for that long.
func TestClusterRemembersAnAbsence(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		shortenRetention(c)
		here := c.Nodes[0]
		c.Crash(c.Nodes[1])
		c.RemoveJob(here, "web")
		here.Stop()
		time.Sleep(8 * 24 * time.Hour)
		here.Start()
		time.Sleep(time.Hour + 5*time.Minute) // the time that the member gets to come back as well
		c.Holds("the tombstone has gone", hasRecords(false, "j/web", here))
	})
}

// All nodes are off for longer than tombstones last. They sync at once, and keep their jobs.
func TestClusterReturnsFromALongPowerCut(t *testing.T) {
	peertest.Short(t)
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		shortenRetention(c)
		c.Crash(c.Nodes...)
		time.Sleep(time.Hour)
		c.RestartAll()
		c.Within(8*time.Second, "the nodes are ready", peertest.Ready(c.Nodes))
		c.Settle(time.Minute, c.Nodes...)
	})
}

// A node that is back before its network does not start a task that has been replaced.
func TestClusterStartsNothingBeforeASync(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(time.Minute, peertest.Service("web", 1))
		owner := c.OwnerOf("web.0")
		c.Crash(owner)
		c.Settle(time.Minute, c.Live()...)
		c.Split([]*peertest.Node{owner})
		begun := c.Now()
		owner.Start()
		c.Pass(8 * time.Second)
		c.WantStarts(begun, 0, "before the first sync")
	})
}

// Two nodes have missed a removal, and meet each other before they meet the third. Nobody can tell whether the records
// that only these two have were removed as well, so they quarantine them.
func TestClusterQuarantinesEachKindOfRecord(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3, Volumes: true}, func(t *testing.T, c *peertest.Cluster) {
		c.Retention = shortRetention
		c.Restart(c.Nodes...)
		c.Settle(time.Minute, c.Nodes...)
		here, away := c.Nodes[0], c.Nodes[1:]
		kinds := []string{record.JobPrefix, record.SecretPrefix, record.VolumePrefix, "h/"}
		here.Stop()
		db := peertest.Database(1)
		db.Volumes = append(db.Volumes, api.Volume{Type: "volume", Source: "logs", Target: "/logs"})
		c.Put(away[0], db, api.WriteOptions{})
		c.Did(away[0].Agent.SetSecret(t.Context(), "password", []byte("x"), api.SecretOptions{}))
		for _, kind := range kinds {
			c.Within(2*time.Minute, "the records are written", hasRecords(true, kind, away...))
		}
		c.Pass(5 * time.Second)
		c.Crash(away...)

		here.Start()
		c.Pass(time.Minute)
		for _, n := range away {
			c.Did(here.Agent.RemoveNode(t.Context(), n.Name, api.NodeRemoval{}))
		}
		time.Sleep(2 * shortRetention) // Pass would note the tombstones, and fail when the members come back
		c.Split(away)
		c.RestartAll()
		c.Pass(20 * time.Second)
		c.Heal()
		for _, kind := range kinds {
			c.Within(2*time.Minute, "the records leave the table", hasRecords(false, kind, c.Nodes...))
		}
	})
}

// A firewall refuses the connections of one node to another. That is no death, since a third node gets through.
func TestClusterDeathNeedsAWitness(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		walled, target := c.Nodes[0], c.Nodes[1]
		var refuses atomic.Bool
		walled.Configure = func(cfg *peer.Config) {
			dial := cfg.Dial
			cfg.Dial = func(ctx context.Context, kind, address string) (net.Conn, error) {
				if refuses.Load() {
					return nil, syscall.ECONNREFUSED
				}
				return dial(ctx, kind, address)
			}
		}
		c.Restart(walled)
		c.Settle(time.Minute, c.Nodes...)
		c.Pass(5 * time.Second)
		refuses.Store(true)
		c.Cut(walled, target)
		testkit.Must(t, walled.Agent.Host.Network().ClosePeer(target.Agent.Host.ID()))
		for range 30 {
			time.Sleep(100 * time.Millisecond)
			if dead, why, _ := walled.Agent.State().Membership.Dead(string(target.ID)); dead {
				t.Fatalf("%s counts as dead: %s", target.Name, why)
			}
		}
	})
}

// sharedEngine is a driver whose engine also has the containers of another node.
type sharedEngine struct {
	runtime.Driver
	other *fake.Driver
}

func (e sharedEngine) Siblings(ctx context.Context) ([]runtime.Container, error) {
	list, err := e.other.List(ctx)
	for i := range list {
		list[i].Labels.Epoch += 10 // as if no other node had heard of the last attempts
	}
	return list, err
}

func (e sharedEngine) Reap(_ context.Context, c runtime.Container) error {
	e.other.Kill(c.ID, 137)
	return nil
}

// A node ends the container that a dead node has left on its engine once the slot runs elsewhere, in whatever epoch.
func TestClusterReapsWhatADeadNodeLeft(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(time.Minute, peertest.Service("web", 1))
		dead := c.OwnerOf("web.0")
		heir := c.Rest(dead)[0]
		heir.Configure = func(cfg *peer.Config) { cfg.Drivers[0] = sharedEngine{cfg.Drivers[0], dead.Engine} }
		c.Restart(heir)
		c.Settle(time.Minute, c.Nodes...)
		c.Kill(dead)
		c.Within(5*time.Minute, "only the new instance runs",
			peertest.AllOf(peertest.Running(1, "web", heir), peertest.Running(0, "web", dead)))
	})
}
