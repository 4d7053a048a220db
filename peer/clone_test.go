package peer_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// copyOf adds a machine whose data directory is a copy of that of n. Its engine has no containers.
func (c *cluster) copyOf(n *node) *node {
	c.t.Helper()
	twin := c.add(n.room)
	synctest.Wait() // until nothing writes to the directory
	testkit.Must(c.t, os.RemoveAll(twin.path))
	testkit.Must(c.t, os.CopyFS(twin.path, os.DirFS(n.path)))
	twin.id, twin.engine = n.id, fake.New(n.id, c.secret.ClusterID())
	twin.engine.Script = twin.mood.script
	twin.flags = func(cfg *peer.Config) { cfg.Name, cfg.Seeds = n.name, nil }
	return twin
}

// onHardware has the agents of n find a network card of their own.
func (n *node) onHardware(card byte) {
	before := n.flags
	n.flags = func(cfg *peer.Config) {
		if before != nil {
			before(cfg)
		}
		cfg.Hardware = identity.Hardware{MACs: []string{fmt.Sprintf("02:00:00:00:00:%02x", card)}}
	}
}

// standsBack is true when n says that it is a clone of the agent of original, and runs nothing.
func standsBack(n, original *node) func() string {
	return allOf(alarmed([]*node{n}, n, "clone", "another agent runs with this node's key at "+original.address()), running(0, "web", n))
}

// A clone boots beside its original, with a container that its engine has started again. It stops that and stays apart, whichever
// of the two agents restarts. All nodes name it, and no task is disturbed. It replaces the original when a person says so.
func TestClusterClone(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		all, original := c.nodes, c.nodes[2]
		c.run(time.Minute, service("web", 6))
		clone, held := c.copyOf(original), original.containers()[0]
		held.Labels.LockFile, c.twice = filepath.Join(clone.path, "lock"), true
		_, err := clone.engine.Start(t.Context(), runtime.Spec{Labels: held.Labels, Command: service("web", 6).Command},
			func(api.TaskState, string) {})
		testkit.Must(t, err)
		begun := c.now()
		clone.start(false)
		c.within(15*time.Second, "the clone stands back", standsBack(clone, original))
		named := allOf(alarmed(all, original, "clone", "the machine at "+clone.address()), hasEvent(c.nodes, api.EventAlarmClone))
		c.within(15*time.Second, "all nodes name it", named)
		c.refused(api.JoinFailed, "is a clone")(clone.agent.JoinCluster(t.Context(),
			api.Joining{Token: c.secret.Token(), Peers: []string{all[0].address()}}))

		original.stop()
		clone.stop()
		clone.start(false)
		for range 45 {
			c.pass(time.Second)
			c.holds("the clone stands back while the original restarts", standsBack(clone, original))
			if got := clone.agent.State().RPC.Host.Network().Peers(); len(got) > 0 {
				t.Fatalf("the clone is connected to %v, want to nobody", got)
			}
		}
		original.start(false)
		c.within(15*time.Second, "the original is ready", ready(all))
		c.pass(2 * time.Minute)
		c.holds("the original goes on", allOf(named, standsBack(clone, original), running(6, "web", all...),
			nodeIs(all, original.name, func(n api.Node) bool { return n.Address == original.address() && n.Status == api.NodeReady })))
		c.wantStarts(begun, 0, "since the clone has booted")

		note := filepath.Join(clone.path, "clone")
		testkit.Must(t, os.Remove(note))
		c.pass(30 * time.Second)
		c.holds("it stands back again, since the original lives", standsBack(clone, original))
		c.crash(original)
		testkit.Must(t, os.Remove(note))
		rest := c.rest(original)
		c.within(time.Minute, "the clone is the node", allOf(ready(rest), running(6, "web", rest...), alarmed(rest, clone, "clone", ""),
			nodeIs(rest, original.name, func(n api.Node) bool { return n.Address == clone.address() })))

		original.start(false)
		c.within(time.Minute, "the former original stands back", allOf(standsBack(original, clone), ready(rest)))
	})
}

// A clone boots while the agent of its original restarts. It sees that it is on other hardware, and waits for that agent. So does
// a backup of a release that has not noted the hardware.
func TestClusterCloneWhileOriginalRestarts(t *testing.T) {
	for _, noted := range []bool{true, false} {
		t.Run(fmt.Sprint("hardware noted: ", noted), func(t *testing.T) {
			inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
				all, original := c.nodes, c.nodes[2]
				original.onHardware(1)
				c.restart(original)
				c.settle(time.Minute, all...)
				c.run(time.Minute, service("web", 6))
				clone, begun := c.copyOf(original), c.now()
				clone.onHardware(2)
				if !noted {
					testkit.Must(t, os.Remove(filepath.Join(clone.path, "hardware")))
				}
				original.stop()
				clone.start(false)
				c.pass(50 * time.Second)
				c.refused(api.NotReady, "whether the node still lives at "+original.address())(nil, clone.agent.Ready(t.Context()))
				original.start(false)
				c.within(20*time.Second, "the original goes on", allOf(ready(all), standsBack(clone, original)))
				c.pass(time.Minute)
				c.wantStarts(begun, 0, "since the clone has booted")
			})
		})
	}
}

// A backup is tried out in a network of its own, which is later connected. The original goes on, whichever agent is older.
func TestClusterCloneCutOff(t *testing.T) {
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) {
			inCluster(t, size, eightCPUs, func(t *testing.T, c *cluster) {
				all, original := c.nodes, c.nodes[size-1]
				c.run(time.Minute, service("web", 3))
				clone := c.copyOf(original)
				c.split([]*node{clone})
				clone.start(false)
				c.within(time.Minute, "the clone cannot know", ready([]*node{clone}))
				c.restart(original)
				c.pass(2 * time.Minute)
				c.heal()
				clone.agent.State().Membership.AddSeeds([]string{original.address()})
				c.within(2*time.Minute, "the original goes on", allOf(standsBack(clone, original), ready(all), running(3, "web", all...)))
				c.pass(time.Minute)
				c.holds("it stays so", allOf(standsBack(clone, original), ready(all), running(3, "web", all...)))
			})
		})
	}
}

// A node that is killed and starts at a new address at once is no clone, although gossip still takes its last run for alive.
// On other hardware it waits longer.
func TestClusterNewAddressIsNoClone(t *testing.T) {
	for card, limit := range map[byte]time.Duration{1: 30 * time.Second, 2: 90 * time.Second} {
		t.Run(fmt.Sprint("card ", card), func(t *testing.T) {
			inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
				before := c.nodes[2]
				before.onHardware(1)
				c.restart(before)
				c.settle(time.Minute, c.nodes...)
				after := c.copyOf(before)
				after.onHardware(card)
				c.kill(before)
				after.start(false)
				rest := c.rest(before)
				c.within(limit, "it is ready at its new address", allOf(ready(rest), alarmed(rest, after, "clone", ""),
					nodeIs(rest, before.name, func(n api.Node) bool { return n.Address == after.address() })))
				c.pass(5 * time.Second)
				c.restart(after)
				c.within(5*time.Second, "the new address is on record", ready(rest))
			})
		})
	}
}

// Two machines are made from a template with a data directory. The one that is asked to join the other one says what to do.
func TestClusterClonesJoin(t *testing.T) {
	inCluster(t, 1, eightCPUs, func(t *testing.T, c *cluster) {
		template := c.nodes[0]
		template.stop()
		joins, stays := c.copyOf(template), c.copyOf(template)
		joins.start(false)
		c.pass(time.Minute)
		stays.start(false)
		c.within(time.Minute, "each is a cluster of one", ready([]*node{joins, stays}))
		_, err := joins.agent.JoinCluster(t.Context(), api.Joining{Token: c.secret.Token(), Peers: []string{stays.address()}})
		c.refused(api.JoinFailed, "the agent at "+stays.address()+" has the same key")(nil, err)
		c.pass(time.Minute)
		c.holds("the other one goes on", allOf(ready([]*node{stays}), standsBack(joins, stays)))
	})
}
