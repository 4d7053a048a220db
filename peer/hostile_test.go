package peer_test

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"
	"github.com/libp2p/go-libp2p/core/network"
	libp2ppeer "github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-msgio"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/scenarios/memnet"
)

// stream opens a stream for RPCs from n to another node, on which the test can write anything.
func (n *node) stream(to *node) network.Stream {
	t := n.c.t
	t.Helper()
	id, err := libp2ppeer.Decode(string(to.id))
	testkit.Must(t, err)
	s, err := n.agent.host.NewStream(t.Context(), id, "/orch/data/1")
	testkit.Must(t, err)
	t.Cleanup(func() { _ = s.Reset() })
	return s
}

// One node sends endless requests, invalid messages or an endless answer. The other nodes still
// answer each other.
func TestHostileNode(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(30*time.Second, service("web", 3))
		sane, asked, evil := c.nodes[0], c.nodes[1], c.nodes[2]
		answers := func(what string) {
			t.Helper()
			if _, err := sane.agent.NodeContainers(t.Context(), asked.name); err != nil {
				t.Errorf("%s: another node gets the error %v", what, err)
			}
		}

		said := make(chan string, 100)
		for range 100 { // streams that never send a complete request
			s := evil.stream(asked)
			c.did(s.Write([]byte{0x80}))
			go func() {
				b, _ := msgio.NewVarintReader(s).ReadMsg()
				said <- string(b)
			}()
		}
		var first string
		for first == "" {
			first = <-said
		}
		if !strings.Contains(first, `"too_many"`) || !strings.Contains(first, "32 questions") {
			t.Errorf("a node with too many open questions gets the answer %q", first)
		}
		answers("while one node has too many open questions")
		<-time.After(3 * time.Second)
		answers("after those questions timed out")

		for _, junk := range []string{`{`, `[]`, `{"op":"logs","logs":{"follow":1}}`, `{"op":"nonsense"}`, `{"op":"restore"}`,
			`{"op":[` + strings.Repeat("[", 1000), `{"x":[0` + strings.Repeat(",0", 1<<18) + `]}`} {
			s := evil.stream(asked)
			if err := msgio.NewVarintWriter(s).WriteMsg([]byte(junk)); err != nil {
				continue // the other side has closed the stream
			}
			_, _ = io.Copy(io.Discard, s) // until an error, or the end of the answer
		}
		answers("after nonsense")

		for i := range 100 { // runs of an agent that never existed
			s := evil.stream(asked)
			b := fmt.Sprintf(`{"op":"bye","boot":"b%d","for":1000000000000}`, i)
			testkit.Must(t, msgio.NewVarintWriter(s).WriteMsg([]byte(b)))
			_, _ = io.Copy(io.Discard, s)
		}
		answers("after false goodbyes")

		var endless int
		evil.agent.host.SetStreamHandler("/orch/read/1", func(s network.Stream) {
			defer s.Close()
			b, err := json.Marshal(map[string]any{"held": []api.Container{{ID: strings.Repeat("x", 900<<10)}}})
			for err == nil {
				endless++
				err = msgio.NewVarintWriter(s).WriteMsg(b)
			}
		})
		c.refused(api.NodeUnreachable, "its answer is over")(sane.agent.NodeContainers(t.Context(), evil.name))
		if endless > 200 {
			t.Errorf("%d frames of an endless answer were read, want 200 at most", endless)
		}
		answers("after an endless answer")
	})
}

// Records that no node can read, because they are damaged or come from a later release, stay in the
// table and do no harm.
func TestUnreadableRecords(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		stamp := gossip.Stamp{Major: 1 << 40, Minor: 1, Writer: "evil"}
		for key, value := range map[string]string{
			"j/poison": `{"spec":{"name":"other"}}`, "j/types": `{"spec":{"name":[1]}}`,
			"j/huge": `{"spec":{"name":"huge","replicas":1000000000}}`,
			"j/none": `nonsense`, "m/nobody": `{}`, "z/later": `{"a":1}`,
		} {
			testkit.Must(t,
				c.nodes[0].agent.State().Table.Put(t.Context(), gossip.Record{Key: key, Value: []byte(value), Stamp: stamp, Time: 1}))
		}
		c.within(time.Minute, "all nodes have the records", onEach(c.nodes, func(n *node) string {
			if dump := strings.Join(n.agent.dump(), "\n"); !strings.Contains(dump, "j/poison") || !strings.Contains(dump, "z/later") {
				return "it does not have them"
			}
			return ""
		}))
		c.submit(c.nodes[1], service("web", 3))
		c.settle(time.Minute, c.nodes...)
		c.restart(c.nodes[2]) // the node reads the records from its disk
		c.settle(2*time.Minute, c.nodes...)
	})
}

// When the table is full, a node refuses new jobs and raises an alarm. Existing jobs go on, and can
// be changed and removed. Removing some makes room for new ones.
func TestFullTable(t *testing.T) {
	inCluster(t, 1, eightCPUs, func(t *testing.T, c *cluster) {
		n := c.nodes[0]
		n.stop()
		c.maxRecords, c.retention = 8, 2*time.Minute
		n.start(false)
		c.settle(time.Minute, n)
		c.submit(n, service("web", 2)) // 3 records, and the node itself has one
		c.settle(time.Minute, n)
		for i := range 4 {
			c.submit(n, service(fmt.Sprint("fill", i), 0))
		}
		c.refused(api.TableFull, "8 records of 8")(n.agent.Submit(t.Context(), service("more", 0), api.WriteOptions{}))
		alarmed := func() bool { return strings.Contains(n.alarms(), "table_full ") }
		c.within(10*time.Second, "the alarm is raised", is(alarmed, true))
		c.scale(n, "web", 1)
		for i := range 4 {
			c.remove(n, fmt.Sprint("fill", i))
		}
		c.settle(time.Minute, n)
		<-time.After(5 * time.Minute)
		c.holds("there is room again, so the alarm is over", is(alarmed, false))
		c.submit(n, service("more", 1))
		c.settle(time.Minute, n)
		var raised, cleared int
		err := n.agent.Events(t.Context(), api.EventFilter{}, func(e api.Event) error {
			switch {
			case e.Type == api.EventAlarmTable:
				raised++
			case e.Type == api.EventAlarmCleared && strings.Contains(e.Message, "has room again"):
				cleared++
			}
			return nil
		})
		testkit.Must(t, err)
		if raised != 1 || cleared != 1 {
			t.Errorf("%d events say that the table is full and %d that it has room again, want one each", raised, cleared)
		}
	})
}

// gossiper returns a member of the cluster's gossip that is not an orch node. It has the cluster's
// secret, and can send any message.
func (c *cluster) gossiper() *serf.Serf {
	c.t.Helper()
	nd := c.net.Node("gossiper")
	tr, err := nd.Transport()
	testkit.Must(c.t, err)
	conf := serf.DefaultConfig()
	conf.NodeName = "gossiper"
	conf.Logger = log.New(io.Discard, "", 0)
	list := memberlist.DefaultLANConfig()
	list.Transport, list.AdvertiseAddr, list.BindPort, list.AdvertisePort = tr, nd.Addr().String(), memnet.GossipPort, memnet.GossipPort
	list.SecretKey, list.Label, list.Logger = c.secret.GossipKey(), "orch", conf.Logger
	conf.MemberlistConfig = list
	s, err := serf.Create(conf)
	testkit.Must(c.t, err)
	c.t.Cleanup(func() { _ = s.Shutdown() })
	if _, err := s.Join([]string{c.nodes[0].address()}, true); err != nil {
		c.t.Fatal(err)
	}
	return s
}

// known waits until s sees n with the given status, and returns the name that the current run of n
// has in gossip.
func (c *cluster) known(s *serf.Serf, n *node, as serf.MemberStatus) (name string) {
	c.t.Helper()
	c.within(time.Minute, fmt.Sprintf("gossip says that %s is %s", n.name, as), func() string {
		for _, m := range s.Members() {
			if strings.HasPrefix(m.Name, string(n.id)+".") && m.Status == as {
				name = m.Name
				return ""
			}
		}
		return "it does not"
	})
	return name
}

// A node that restarts asks the others to wait for it. Another node cannot ask that in its name: if
// the node then dies, its tasks start elsewhere at once.
func TestClusterGoodbyeForAnother(t *testing.T) {
	inCluster(t, 4, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(30*time.Second, service("web", 4))
		// The coordinator has to receive the lie, so it cannot be the liar.
		boss := c.coordinator(c.nodes[0], "web")
		victim := c.pick(func(n *node) bool { return n != boss && runs("web", n) > 0 })
		liar := c.rest(victim, boss)[0]
		_, boot, _ := strings.Cut(c.known(c.gossiper(), victim, serf.StatusAlive), ".")
		bye, err := json.Marshal(map[string]any{"op": "bye", "boot": boot, "for": time.Minute})
		testkit.Must(t, err)
		for _, to := range c.rest(victim, liar) {
			s := liar.stream(to)
			testkit.Must(t, msgio.NewVarintWriter(s).WriteMsg(bye))
			_, _ = io.Copy(io.Discard, s)
		}
		c.crash(victim)
		c.settle(30*time.Second, c.rest(victim)...)
	})
}

// Only a node itself can say that it left the cluster. If another member says so of an unreachable
// node, the others still wait for its tasks as long as the job's failover_after says.
func TestClusterLeaveForAnother(t *testing.T) {
	inCluster(t, 4, eightCPUs, func(t *testing.T, c *cluster) {
		j := service("web", 4)
		j.FailoverAfter = api.Duration(5 * time.Minute)
		c.run(30*time.Second, j)
		victim := c.pick(func(n *node) bool { return n != c.nodes[0] && runs("web", n) > 0 })
		liar := c.gossiper()
		c.kill(victim)
		name := c.known(liar, victim, serf.StatusFailed)
		begun := c.now()
		testkit.Must(t, liar.RemoveFailedNode(name))
		c.pass(time.Minute)
		c.wantStarts(begun, 0, "after a false report that the node left")
		victim.start(false)
		c.settle(30*time.Second, c.nodes...)
		testkit.Must(t, victim.agent.Leave(t.Context(), false))
		c.left(time.Minute, victim)
		c.within(10*time.Second, "all nodes know that the node left", nodeIs(c.rest(victim), string(victim.id), func(n api.Node) bool {
			return n.Status == api.NodeLeft
		}))
	})
}
