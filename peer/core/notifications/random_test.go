package notifications_test

import (
	"flag"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/notifications"
)

var seeds = flag.Int("seeds", 20, "how many runs TestRandom makes of each kind")

// lastWords lists the alerts of which the receiver has last heard that they last, sorted.
func (c *cluster) lastWords() []string {
	lasts := map[string]bool{}
	for _, m := range c.heard {
		for _, item := range m.items {
			lasts[item.Alert.ID] = true
			if item.Resolved {
				delete(lasts, item.Alert.ID)
			}
		}
	}
	return slices.Sorted(maps.Keys(lasts))
}

// holdOf returns how long the alert with that id has to last at most before a message is owed.
func (c *cluster) holdOf(id string) time.Duration {
	said := 0
	for _, m := range c.heard {
		if slices.ContainsFunc(m.items, func(i notifications.Item) bool { return i.Alert.ID == id && !i.Resolved }) {
			said++
		}
	}
	if said > 3 {
		return times.DampedHold
	}
	return times.Hold
}

// Alerts come and go, the receiver fails, and in every other run nodes die and are cut off. Nothing is said that has not lasted, nothing
// that has lasted is lost, and the last word is true. Without faults of nodes, no end is said without its beginning.
func TestRandom(t *testing.T) {
	testkit.Long(t)
	for seed := range 2 * *seeds {
		faults := seed%2 == 1
		r, c := rand.New(rand.NewPCG(uint64(seed), 0)), newCluster(t, 3, api.ReceiverJSON)
		since := map[string]time.Time{}      // of the alerts that there are
		lasted := map[string]time.Duration{} // when each alert first had lasted for Hold
		owed := map[string]time.Duration{}   // when it last had
		for range 60 {
			switch id, n := string(rune('a'+r.IntN(4))), c.nodes[r.IntN(3)]; r.IntN(10) {
			case 0:
				c.down = !c.down
			case 1, 2, 3:
				if faults {
					c.fault(r, n)
				}
			default:
				if since[id].IsZero() {
					since[id] = c.now
				} else {
					delete(since, id)
				}
			}
			c.set(slices.Sorted(maps.Keys(since))...)
			for range 1 + r.IntN(1+r.IntN(30)) {
				for id, at := range since {
					if c.now.Sub(at) == times.Hold && lasted[id] == 0 {
						lasted[id] = c.now.Sub(start)
					}
					if c.now.Sub(at) == c.holdOf(id) {
						owed[id] = c.now.Sub(start)
					}
				}
				c.pass(times.Poll)
			}
		}
		c.down = false
		for _, n := range c.nodes {
			n.side, n.doomed = 0, false
			if n.sender == nil {
				n.boot()
			}
		}
		for id, at := range since {
			if lasted[id] == 0 {
				lasted[id] = at.Add(times.Hold).Sub(start)
			}
		}
		c.pass(10 * minute)

		fail := func(format string, args ...any) {
			t.Errorf(format, args...)
			t.Fatalf("with seed %d the receiver has heard: %s", seed, c.transcript())
		}
		if got, want := c.lastWords(), slices.Sorted(maps.Keys(since)); !slices.Equal(got, want) {
			fail("the last word is that %q last, want %q", got, want)
		}
		told, mentioned := map[string]bool{}, map[string]time.Duration{}
		for _, m := range c.heard {
			for _, item := range m.items {
				id := item.Alert.ID
				if lasted[id] == 0 || m.at < lasted[id] {
					fail("%s is said at %s, before it has lasted", id, m.at)
				}
				if !faults && item.Occurrences == 0 && !told[id] {
					fail("%s is over at %s without having begun", id, m.at)
				}
				told[id], mentioned[id] = !item.Resolved, m.at
			}
		}
		for id, at := range owed {
			if !told[id] && mentioned[id] < at {
				fail("that %s had lasted at %s is lost", id, at)
			}
		}
		if got := c.deliveries(); len(got) > 1 {
			fail("the table has %q, want one record at most", got)
		}
	}
}

// fault breaks or mends a node. The last one never dies, so that one node has seen everything, and sends unless another does.
func (c *cluster) fault(r *rand.Rand, n *node) {
	switch mortal := n != c.nodes[len(c.nodes)-1]; {
	case n.sender == nil:
		n.boot()
	case r.IntN(2) == 0:
		n.side = 1 - n.side
	case mortal && r.IntN(2) == 0:
		n.doomed = true
	case mortal:
		n.kill()
	}
}
