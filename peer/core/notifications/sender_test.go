package notifications_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/notifications"
	"github.com/exitae337/orchestergo/peer/core/record"
)

const second, minute, hour = time.Second, time.Minute, time.Hour

// lasts has exactly these alerts last for d.
func (c *cluster) lasts(d time.Duration, ids ...string) {
	c.set(ids...)
	c.pass(d)
}

// loseLine cuts the node of that rank off from the others and from the receiver.
func (c *cluster) loseLine(rank int) *node {
	n := c.nodes[rank]
	n.side = 1
	n.offline = true
	n.extra = []api.Alert{{ID: "server", Kind: api.AlertNodeAway}, {ID: "cut", Kind: api.AlertNodeCutOff, Node: fmt.Sprint("n", rank)}}
	return n
}

// rejoin has a node that had lost its line see the others again.
func (n *node) rejoin() {
	n.side = 0
	n.extra = nil
}

// flapLine has the line of the node of that rank come and go. Each side lists its alert all the time, and for five minutes more.
func (c *cluster) flapLine(rank int) {
	home, name := c.nodes[rank], fmt.Sprint("n", rank)
	for _, n := range c.nodes {
		n.extra = []api.Alert{{ID: "home", Kind: api.AlertNodeAway, Node: name}}
	}
	home.extra = []api.Alert{{ID: "cut", Kind: api.AlertNodeCutOff, Node: name}}
	for range 10 {
		home.side = 1
		c.pass(100 * second)
		home.side = 0
		c.pass(20 * second)
	}
	c.pass(5 * minute)
	for _, n := range c.nodes {
		n.rejoin()
	}
}

func TestMessages(t *testing.T) {
	for _, tc := range []struct {
		name string
		play func(c *cluster) // afterwards the alerts stay as they are for two hours
		want string
	}{
		{"an alert and its end", func(c *cluster) {
			c.lasts(5*minute, "a")
			c.set()
		}, "2m0s n0 +a; 5m50s n0 -a"},
		{"under two minutes", func(c *cluster) {
			for range 5 {
				c.lasts(2*minute, "a")
				c.lasts(10 * second)
			}
		}, ""},
		{"a reboot, and then death", func(c *cluster) {
			c.lasts(3*minute, "a")
			c.lasts(3 * minute)
			c.set("a")
		}, "2m0s n0 +a; 3m50s n0 -a; 8m0s n0 +a"},
		{"a line returns, and then a server dies", func(c *cluster) {
			home := c.loseLine(2)
			c.pass(5 * minute)
			home.offline = false
			home.rejoin()
			c.pass(5 * minute)
			c.lasts(3*minute, "server")
			c.set()
		}, "6m0s n0 ~cut; 12m0s n0 +server; 13m50s n0 -server"},
		{"a line reaches the receiver before the members", func(c *cluster) {
			home := c.loseLine(0)
			c.pass(7 * minute)
			home.offline = false
			c.pass(50 * second)
			home.rejoin()
		}, "7m10s n0 +cut; 8m50s n1 -cut"},
		{"the line of the sender comes and goes", func(c *cluster) { c.flapLine(0) }, "2m0s n1 +home; 25m50s n1 -home"},
		{"the line of another node comes and goes", func(c *cluster) { c.flapLine(2) }, "2m0s n0 +home; 25m50s n0 -home"},
		{"a lone survivor reaches the receiver late", func(c *cluster) {
			home := c.loseLine(2)
			c.pass(7 * minute)
			home.offline = false
		}, "7m10s n2 +cut; 8m10s n2 +server"},
		{"a receiver is not told that it is down", func(c *cluster) {
			c.down = true
			c.alerts = []api.Alert{{ID: "a"}, {ID: "r", Kind: api.AlertReceiverDown, About: "receiver r"}}
			c.pass(7 * minute)
			c.down = false
			c.pass(20 * second)
			c.set("a")
		}, "7m10s n0 +a; 8m10s n0 ~r"},
		{"the sender may have an old view", func(c *cluster) {
			c.nodes[0].stale = true
			c.set("a")
		}, "2m0s n1 +a"},
		{"all may have an old view", func(c *cluster) {
			c.lasts(3*minute, "a")
			for _, n := range c.nodes {
				n.stale = true
			}
			c.lasts(5*minute, "b", "c")
			c.nodes[0].stale = false
			c.set("c")
		}, "2m0s n0 +a; 8m0s n0 +c; 8m50s n0 -a"},
		{"the agent that counts failed requests restarts", func(c *cluster) {
			failing := []api.Alert{{ID: "site", Kind: api.AlertDomainFailing}}
			c.alerts = failing
			c.pass(3 * minute)
			c.nodes[2].boot()
			c.lasts(4 * minute)
			c.alerts = failing
			c.pass(3 * minute)
			c.set()
		}, "2m0s n0 +site; 10m50s n0 -site"},
		{"the node that counts failed requests is away", func(c *cluster) {
			c.alerts = []api.Alert{{ID: "site", Kind: api.AlertDomainFailing, Job: "site", Node: "n2"}}
			c.pass(3 * minute)
			c.nodes[2].kill()
			c.set()
		}, "2m0s n0 +site"},
		{"only the others see that the line of the sender comes and goes", func(c *cluster) {
			c.nodes[1].extra = []api.Alert{{ID: "home", Kind: api.AlertNodeAway, Node: "n0"}}
			home := c.loseLine(0)
			c.pass(100 * second)
			home.rejoin()
			c.pass(5 * minute)
			c.nodes[1].extra = nil
		}, "2m0s n1 +home; 7m30s n1 -home"},
		{"an alert ends while a node is cut off", func(c *cluster) {
			c.lasts(3*minute, "a")
			home := c.loseLine(2)
			c.lasts(5 * minute)
			home.rejoin()
		}, "2m0s n0 +a; 3m50s n0 -a; 9m0s n0 ~cut"},
		{"runs are missed for ever new causes", func(c *cluster) {
			for i := range 8 {
				c.alerts = []api.Alert{{ID: "a", Kind: api.AlertRunMissed, Command: fmt.Sprint("advice ", i%2)}}
				c.pass(5 * minute)
			}
		}, "2m0s n0 +a; 5m0s n0 +a; 10m0s n0 +a; 15m0s n0 +a"},
		{"a short break is no end", func(c *cluster) {
			c.lasts(3*minute, "a")
			c.lasts(50 * second)
			c.set("a")
		}, "2m0s n0 +a"},
		{"what begins and ends together", func(c *cluster) {
			c.lasts(30*second, "a")
			c.lasts(5*minute, "a", "b")
			c.lasts(30*second, "b")
			c.set()
		}, "2m30s n0 +a +b; 6m20s n0 -a -b"},
		{"what begins later", func(c *cluster) {
			c.lasts(40*second, "a")
			c.set("a", "b")
		}, "2m0s n0 +a; 2m40s n0 +b"},
		{"one ends while it waits for another", func(c *cluster) {
			c.lasts(30*second, "a")
			c.lasts(100*second, "a", "b")
			c.set("b")
		}, "2m30s n0 +b; 3m0s n0 ~a"},
		{"a short one is not said with another", func(c *cluster) {
			c.lasts(30*second, "a")
			c.lasts(110*second, "a", "b")
			c.set("a")
		}, "2m20s n0 +a"},
		{"a fault changes its kind", func(c *cluster) {
			c.lasts(3*minute, "a")
			c.lasts(20 * second)
			c.alerts = []api.Alert{{ID: "b", About: "a"}}
		}, "2m0s n0 +a; 5m20s n0 +b -a"},
		{"it flaps, and stays", func(c *cluster) {
			for range 5 {
				c.lasts(3*minute, "a")
				c.lasts(3 * minute)
			}
			c.set("a")
		}, "2m0s n0 +a; 3m50s n0 -a; 8m0s n0 +a; 9m50s n0 -a; 14m0s n0 +a; 15m50s n0 -a; 20m0s n0 +a"},
		{"it flaps, and ends", func(c *cluster) {
			for range 5 {
				c.lasts(3*minute, "a")
				c.lasts(3 * minute)
			}
		}, "2m0s n0 +a; 3m50s n0 -a; 8m0s n0 +a; 9m50s n0 -a; 14m0s n0 +a; 15m50s n0 -a; 20m0s n0 +a; 30m20s n0 -a"},
		{"the sender dies before it sends", func(c *cluster) {
			c.lasts(2*minute, "a")
			c.nodes[0].kill()
			c.lasts(10*second, "a")
			c.set()
		}, "3m0s n1 ~a"},
		{"the sender dies as it sends", func(c *cluster) {
			c.nodes[0].doomed = true
			c.lasts(5*minute, "a")
			c.set()
		}, "2m0s n0 +a; 2m10s n1 +a; 5m50s n1 -a"},
		{"the sender dies afterwards", func(c *cluster) {
			c.lasts(3*minute, "a")
			c.nodes[0].kill()
			c.lasts(2*minute, "a")
			c.set()
		}, "2m0s n0 +a; 5m50s n1 -a"},
		{"the sender dies with an all-clear, and the alert is back", func(c *cluster) {
			c.lasts(3*minute, "a")
			c.nodes[0].doomed = true
			c.lasts(minute)
			c.set("a")
		}, "2m0s n0 +a; 3m50s n0 -a; 6m0s n1 +a"},
		{"a rolling restart repeats nothing", func(c *cluster) {
			c.lasts(3*minute, "a")
			for _, n := range c.nodes {
				n.kill()
				c.pass(20 * second)
				n.boot()
				c.pass(20 * second)
			}
		}, "2m0s n0 +a"},
		{"nodes that have just started do not know the alert yet", func(c *cluster) {
			c.lasts(3*minute, "a")
			for _, n := range c.nodes {
				n.boot()
			}
			c.lasts(2 * minute)
			c.set("a")
		}, "2m0s n0 +a"},
		{"all agents keep crashing", func(c *cluster) {
			c.alerts = []api.Alert{{ID: "crash", Kind: api.AlertAgentCrashed}, {ID: "a"}}
			for range 6 {
				for _, n := range c.nodes {
					n.boot()
				}
				c.pass(50 * second)
			}
		}, "20s n0 +crash; 6m10s n0 +a"},
		{"the node that would report it is away", func(c *cluster) {
			c.alerts = []api.Alert{{ID: "disk", Kind: api.AlertDiskLow, Node: "n2"}}
			c.pass(3 * minute)
			c.nodes[2].kill()
			c.lasts(7 * minute)
			c.nodes[2].boot()
		}, "2m0s n0 +disk; 10m50s n0 -disk"},
		{"the receiver is down", func(c *cluster) {
			c.lasts(3*minute, "a")
			c.down = true
			c.lasts(5*minute, "b", "c")
			c.lasts(5*minute, "c")
			c.nodes[0].kill()
			c.down = false
		}, "2m0s n0 +a; 13m10s n1 +c -a ~b"},
		{"the table takes nothing", func(c *cluster) {
			c.nodes[0].full = true
			c.lasts(30*minute, "a")
			c.set()
		}, "2m0s n0 +a; 30m50s n0 -a"},
		{"the side without the sender says what it sees", func(c *cluster) {
			c.nodes[0].side, c.nodes[0].blind = 1, true
			c.lasts(5*minute, "a")
			c.nodes[0].side = 0
			c.set()
		}, "2m0s n1 +a; 6m0s n0 -a"},
		{"one side has said that it is over", func(c *cluster) {
			c.lasts(3*minute, "a")
			c.nodes[2].side, c.nodes[2].blind = 1, true
			c.pass(5 * minute)
			c.nodes[2].side = 0
		}, "2m0s n0 +a; 3m50s n2 -a; 8m0s n0 +a"},
		{"one side has said that it is over, and has forgotten it", func(c *cluster) {
			c.lasts(3*minute, "a")
			c.nodes[2].side, c.nodes[2].blind = 1, true
			c.lasts(77*minute, "a", "b")
			c.nodes[2].side = 0
		}, "2m0s n0 +a; 3m50s n2 -a; 5m0s n0 +b; 1h20m0s n0 +a +b"},
		{"a clock was a day ahead", func(c *cluster) {
			c.nodes[0].clock = 24 * hour
			c.lasts(5*minute, "a")
			c.lasts(5 * minute)
			c.nodes[0].kill()
			c.set("a")
		}, "2m10s n0 +a; 5m50s n0 -a; 12m0s n1 +a"},
		{"off and on", func(c *cluster) {
			c.lasts(3*minute, "a", "b")
			c.receiver.Disabled = true
			c.store()
			c.lasts(10*minute, "b", "c", "d")
			c.receiver.Disabled = false
			c.store()
			c.set("b", "c")
		}, "2m0s n0 +a +b; 15m0s n0 +c -a"},
		{"removed and added again", func(c *cluster) {
			c.lasts(3*minute, "a")
			c.receiver.Stamp.Major++
			c.store()
		}, "2m0s n0 +a; 3m0s n0 +a"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := newCluster(t, 3, api.ReceiverJSON)
			tc.play(c)
			c.pass(2 * hour)
			if got := c.transcript(); got != tc.want {
				t.Errorf("the receiver has heard\n got %s\nwant %s", got, tc.want)
			}
			if got := c.deliveries(); len(got) > 1 {
				t.Errorf("the table has %q, want one record at most", got)
			}
		})
	}
}

// Spells of seconds, each of which is listed for five minutes more, are told about once an hour. A lasting fault is told within ten
// minutes, and so is its end.
func TestDampedAlert(t *testing.T) {
	c := newCluster(t, 3, api.ReceiverJSON)
	spells := func(n int) {
		for range n {
			c.lasts(5*minute+30*second, "a")
			c.lasts(4*minute + 30*second)
			if got := c.lastWords(); len(got) > 0 {
				t.Fatalf("got %s, want that it is over at %s", c.transcript(), c.now.Sub(start))
			}
			c.pass(15 * minute)
		}
	}
	spells(4)
	c.heard = nil
	spells(6)
	c.lasts(10*minute, "a")
	c.lasts(2 * hour)
	c.lasts(3*minute, "a")
	c.lasts(3 * minute)
	want := "2h32m0s n0 +a; 2h38m50s n0 -a; 3h47m0s n0 +a; 3h53m50s n0 -a; 4h17m0s n0 +a; 4h23m20s n0 -a; 6h22m0s n0 +a; 6h23m50s n0 -a"
	if got := c.transcript(); got != want {
		t.Errorf("the receiver has heard\n got %s\nwant %s", got, want)
	}
}

// Two alerts that began hours apart share their reminders, and a new sender goes on counting them.
func TestRemindersAreDailyAndThenWeekly(t *testing.T) {
	const day = 24 * hour
	c := newCluster(t, 1, api.ReceiverJSON)
	c.lasts(3*hour, "a")
	c.lasts(5*minute, "a", "b")
	for at := day; at <= 22*day; at += day {
		c.now = start.Add(at - 5*minute)
		c.nodes[0].boot()
		c.pass(10 * minute)
	}
	var days []int
	for _, m := range c.heard[2:] {
		days = append(days, int(m.at/day))
		if len(m.items) != 2 || !m.items[0].Reminder {
			t.Errorf("got %+v, want reminders of both alerts", m.items)
		}
	}
	if want := []int{1, 2, 3, 4, 5, 6, 7, 14, 21}; !slices.Equal(days, want) {
		t.Errorf("got reminders on the days %v, want %v", days, want)
	}
}

func TestEndOfOneAlertIsNoAllClearForItsSubject(t *testing.T) {
	c := newCluster(t, 1, api.ReceiverJSON)
	c.alerts = []api.Alert{{ID: "a", About: "job web"}, {ID: "b", About: "job web"}}
	c.pass(3 * minute)
	c.alerts = c.alerts[1:]
	c.pass(3 * minute)
	c.lasts(3 * minute)
	if c.told() != "+a +b -a -b" || !c.heard[1].items[0].PartlyResolved || c.heard[2].items[0].PartlyResolved {
		t.Errorf("got %s, want two ends of which only the first is partial", c.transcript())
	}
}

// Two nodes that only gossip reaches both send. Neither ends the alerts of the other.
func TestTwoSendersThatShareTheTable(t *testing.T) {
	c := newCluster(t, 2, api.ReceiverJSON)
	c.lasts(3*minute, "a")
	n := c.nodes[1]
	for range 60 {
		w := c.world(n)
		w.Nodes[c.nodes[0].id].GossipOnly = true
		n.sender.Observe(w, nil)
		if sends := n.sender.Step(w, true); len(sends) > 0 {
			t.Fatalf("the second sender says %+v, want nothing", sends[0].Items)
		}
		c.now = c.now.Add(times.Poll)
	}
}

// An all-clear for some alerts counts those that go on.
func TestOthersGoOn(t *testing.T) {
	c := newCluster(t, 1, api.ReceiverJSON)
	c.lasts(3*minute, "a", "b", "c")
	c.lasts(3*minute, "b", "c")
	c.lasts(3 * minute)
	var got []int
	for _, m := range c.heard {
		got = append(got, m.others)
	}
	if want := []int{0, 2, 0}; !slices.Equal(got, want) {
		t.Errorf("the messages %s count %v other alerts, want %v", c.transcript(), got, want)
	}
}

func TestFailingReceiverShows(t *testing.T) {
	c := newCluster(t, 3, api.ReceiverJSON)
	c.down = true
	c.lasts(hour, "a", "b")
	got := c.shown()
	if got.Error != "it is down" || got.Waiting != 2 || got.FailingSince == nil || !got.FailingSince.Equal(start.Add(2*minute)) {
		t.Errorf("got %+v, want that it fails since 12:02 with two alerts", got)
	}
	if c.calls != 16 {
		t.Errorf("it was called %d times in an hour, want 16", c.calls)
	}
	c.down = false
	c.pass(times.Retry)
	if got := c.shown(); got.Error != "" || got.Waiting != 0 || got.FailingSince != nil || got.SentAt == nil {
		t.Errorf("got %+v, want that it works", got)
	}
	c.receiver.Removed, c.receiver.Stamp.Mid = true, record.RemovedMid
	c.store()
	c.pass(times.Poll)
	if got := c.deliveries(); len(got) > 0 {
		t.Errorf("a removed receiver has left %q behind", got)
	}
}

func TestHeartbeat(t *testing.T) {
	c := newCluster(t, 3, api.ReceiverHeartbeat)
	last := c.nodes[2]
	before := fmt.Sprint(last.table)
	c.lasts(3*minute, "a")
	if after := fmt.Sprint(last.table); after != before {
		t.Errorf("heartbeats have changed the table\nfrom %s\n  to %s", before, after)
	}
	c.nodes[0].kill()
	c.pass(2 * minute)
	if got, want := c.transcript(), "20s n0; 1m20s n0; 2m20s n0; 3m10s n1; 4m10s n1"; got != want {
		t.Errorf("the heartbeats are\n got %s\nwant %s", got, want)
	}
}

// Alerts about 5,000 jobs fit into a record, and leave room for one about a node.
func TestTooManyAlerts(t *testing.T) {
	c := newCluster(t, 1, api.ReceiverJSON)
	for i := range 5000 {
		c.alerts = append(c.alerts, api.Alert{ID: fmt.Sprint("job", i), Job: "job", Message: strings.Repeat("<", 1000)})
	}
	c.pass(3 * minute)
	c.alerts = append(c.alerts, api.Alert{ID: "node"})
	c.pass(3 * minute)
	if len(c.heard) != 2 || c.heard[0].items[0].Alert.ID != "more" || c.heard[1].String() != "5m0s n0 +node" {
		t.Fatalf("the receiver has heard %.2000s, want that there are more alerts, and then of the node", c.transcript())
	}
	c.lasts(10 * minute)
	if lasting := c.lastWords(); len(lasting) > 0 {
		t.Errorf("the receiver has not heard of the end of %q", lasting)
	}
}

func TestIsFirst(t *testing.T) {
	const idle, cold, warm = notifications.Idle, notifications.Cold, notifications.Warm
	ranks := []api.NodeID{"a", "b", "c"}
	for _, tc := range []struct {
		readiness [3]notifications.Readiness
		want      string
	}{
		{[...]notifications.Readiness{warm, warm, warm}, "a"},
		{[...]notifications.Readiness{idle, warm, warm}, "b"},
		{[...]notifications.Readiness{cold, cold, warm}, "c"},
		{[...]notifications.Readiness{idle, cold, cold}, "b"},
		{[...]notifications.Readiness{idle, idle, idle}, ""},
	} {
		ask, got := func(id api.NodeID) notifications.Readiness { return tc.readiness[slices.Index(ranks, id)] }, ""
		for _, id := range ranks {
			if notifications.IsFirst(id, ask(id), ranks, ask) {
				got += string(id)
			}
		}
		if got != tc.want {
			t.Errorf("with %v, %q sends, want %q", tc.readiness, got, tc.want)
		}
	}
}

func TestRoute(t *testing.T) {
	c := newCluster(t, 4, api.ReceiverJSON)
	route := func(failures int) (names string) {
		w := c.world(c.nodes[1])
		for _, id := range notifications.Route(w, notifications.Send{Receiver: &c.receiver, Failures: failures}) {
			names += w.NameOf(id)
		}
		return names
	}
	if got, want := route(0)+" "+route(1)+" "+route(5), "n1n0n2n3 n1n2n3n0 n1n3n0n2"; got != want {
		t.Errorf("after 0, 1 and 5 failures the routes are %s, want %s", got, want)
	}
	c.lasts(3*minute, "a")
	if got, want := route(0), "n0n1n2n3"; got != want {
		t.Errorf("after n0 has reached the receiver the route is %s, want %s", got, want)
	}
}

// BenchmarkPoll measures one poll of the sender, which it makes every 10 s, while that many alerts last.
func BenchmarkPoll(b *testing.B) {
	for _, alerts := range []int{0, 5000} {
		b.Run(fmt.Sprint(alerts), func(b *testing.B) {
			c := newCluster(b, 1, api.ReceiverJSON)
			for i := range alerts {
				c.alerts = append(c.alerts, api.Alert{ID: fmt.Sprint("job", i), Job: "job", Message: strings.Repeat("x", 100)})
			}
			c.pass(3 * minute)
			for b.Loop() {
				c.pass(times.Poll)
			}
		})
	}
}

func TestNoAllClearForARelayWhoseUserHasDied(t *testing.T) {
	c := newCluster(t, 3, api.ReceiverJSON)
	c.alerts = []api.Alert{{ID: "relay", Kind: api.AlertOnlyRelay, About: "node n0", Node: "n0"}}
	c.pass(5 * minute)

	c.nodes[2].kill()
	c.lasts(10 * minute)
	if got, want := c.transcript(), "2m0s n0 +relay"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}

	c.nodes[2].boot()
	c.lasts(10 * minute)
	if got := c.transcript(); !strings.HasSuffix(got, "-relay") {
		t.Errorf("got %s, want an all-clear once the node is back without the alert", got)
	}
}
