package peer_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// sights is what the test has observed in a cluster, to compare with what happens later.
type sights struct {
	watchedAt time.Time
	digests   map[*node]string
	stamps    map[*node]map[string]gossip.Stamp
	complete  map[*node]map[record.SlotKey]time.Time // when a node learned that a task is complete
	reach     []reach
}

// reach says which nodes could reach each other from a time on, until the next reach.
type reach struct {
	at              time.Time
	apart, together map[[2]*node]bool // in neither direction, and in both
}

func newSights() sights {
	return sights{digests: map[*node]string{}, stamps: map[*node]map[string]gossip.Stamp{},
		complete: map[*node]map[record.SlotKey]time.Time{}}
}

// pass lets time pass, and calls watch once a second.
func (c *cluster) pass(d time.Duration) {
	for left := d; left > 0; left -= min(left, time.Second) {
		time.Sleep(min(left, time.Second))
		if now := time.Now(); now.Sub(c.watchedAt) >= time.Second {
			c.watchedAt = now
			c.watch()
		}
	}
}

// watch fails the test if a node's table has lost a record or returned to an earlier version of it.
// It also notes which tasks each node knows to be complete.
func (c *cluster) watch() {
	for _, n := range c.nodes {
		a := n.agent
		if a == nil || a.over() {
			continue
		}
		if d := a.State().Table.Digest(); d == c.digests[n] {
			continue
		} else {
			c.digests[n] = d
		}
		now, old := a.stamps(), c.stamps[n]
		c.stamps[n] = now
		for key, was := range old {
			// With a short retention, the record may have been removed.
			if is, there := now[key]; !there && c.retention == 0 && !endedWith(key, now) {
				c.t.Errorf("at %s %s has lost the record %s %+v", clock(time.Now()), n.name, key, was)
			} else if there && is.Compare(was) < 0 {
				c.t.Errorf("at %s %s has gone back from version %+v to %+v of the record %s", clock(time.Now()), n.name, was, is, key)
			}
		}
		if c.complete[n] == nil {
			c.complete[n] = map[record.SlotKey]time.Time{}
		}
		for _, k := range a.completed() {
			if c.complete[n][k].IsZero() {
				c.complete[n][k] = time.Now()
			}
		}
	}
}

// endedWith says whether a slot's record is gone because its job was created anew.
func endedWith(key string, now map[string]gossip.Stamp) bool {
	k, err := record.ParseSlotKey(key)
	return err == nil && int64(now[record.JobKey(k.Job)].Major) > k.Incarnation
}

// over says whether the agent has ended.
func (a *agent) over() bool {
	select {
	case <-a.done:
		return true
	default:
		return false
	}
}

// died forgets what the test saw in the table of n, as it may not have reached the disk.
func (c *cluster) died(n *node) {
	delete(c.digests, n)
	delete(c.stamps, n)
	for k, since := range c.complete[n] {
		if time.Since(since) < time.Second {
			delete(c.complete[n], k)
		}
	}
}

// links notes which nodes reach each other from now on.
func (c *cluster) links() {
	r := reach{at: time.Now(), apart: map[[2]*node]bool{}, together: map[[2]*node]bool{}}
	for i, a := range c.nodes {
		for _, b := range c.nodes[:i] {
			there, back := c.net.Reach(a.name, b.name), c.net.Reach(b.name, a.name)
			up := a.agent != nil && b.agent != nil
			r.apart[pair(a, b)] = !up || !there && !back
			r.together[pair(a, b)] = up && there && back
		}
	}
	c.reach = append(c.reach, r)
}

func pair(a, b *node) [2]*node {
	if a.name > b.name {
		a, b = b, a
	}
	return [2]*node{a, b}
}

// parted returns since when, at a given time, a and b could not reach each other, and since when
// they had been able to before that.
func (c *cluster) parted(a, b *node, at time.Time) (since, together time.Time) {
	since, together = at, at
	i := len(c.reach) - 1
	for ; i >= 0 && c.reach[i].at.After(at); i-- {
	}
	for ; i >= 0 && c.reach[i].apart[pair(a, b)]; i-- {
		since, together = c.reach[i].at, c.reach[i].at
	}
	for ; i >= 0 && c.reach[i].together[pair(a, b)]; i-- {
		together = c.reach[i].at
	}
	return since, together
}

// known is longer than news takes to reach all nodes.
const known = 10 * time.Second

// checkFrozen checks the jobs that must not be replaced during a partition: no node may have
// started a task that already ran on an unreachable node. (A task that did not run yet can be
// placed on both sides.)
func (c *cluster) checkFrozen() {
	running := map[string]map[*node]time.Time{}
	for _, h := range c.history() {
		if !c.frozen[h.Labels.Job] {
			continue
		}
		slot := fmt.Sprintf("%s %d", h.Labels.Task().Slot(), h.Labels.Incarnation)
		switch h.Event {
		case fake.Ran:
			if running[slot] == nil {
				running[slot] = map[*node]time.Time{}
			}
			running[slot][h.node] = h.At
		case fake.Ended, fake.Gone:
			delete(running[slot], h.node)
		case fake.Starting:
			for other, ran := range running[slot] {
				since, together := c.parted(other, h.node, h.At)
				if other != h.node && h.At.Sub(since) > known/2 && since.Sub(together) > known && since.Sub(ran) > known {
					c.t.Errorf("at %s %s started %s, which still runs on %s, unreachable since %s",
						clock(h.At), h.node.name, h.Labels.Task(), other.name,
						clock(since))
				}
			}
		}
	}
}

// quiet lets time pass without faults, and fails the test if a task is started, an auction is held
// or the table changes.
func (c *cluster) quiet(wait time.Duration, what string) {
	c.t.Helper()
	live := c.live()
	digest, auctions, before := live[0].agent.State().Table.Digest(), c.auctions(), c.placement()
	begun := c.now()
	c.pass(wait)
	c.wantStarts(begun, 0, what)
	if got := c.auctions(); !slices.Equal(got, auctions) {
		c.t.Errorf("%s: auctions were held within %v: the last ones are %v, before they were %v", what, wait, got, auctions)
	}
	if got := live[0].agent.State().Table.Digest(); got != digest {
		c.t.Errorf("%s: the table changed within %v", what, wait)
	}
	if got := c.placement(); got != before {
		c.t.Errorf("%s: the placement was\n%s\nand is\n%s", what, before, got)
	}
	c.holds(what, c.leftBehind)
}

// live returns the nodes on which an agent runs.
func (c *cluster) live() []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n.agent == nil })
}

// leftBehind lists the containers, including exited ones, whose job does not exist any more.
func (c *cluster) leftBehind() string {
	var out []string
	for _, n := range c.live() {
		all, err := n.engine.List(c.t.Context())
		if err != nil {
			return err.Error()
		}
		for _, h := range all {
			j, err := n.agent.Job(c.t.Context(), h.Labels.Job)
			if api.CodeOf(err) == api.JobNotFound || err == nil && j.CreatedAt.UnixMilli() != h.Labels.Incarnation {
				out = append(out, fmt.Sprintf("%s has %s %s of a job that is gone", n.name, h.State, h.ID))
			}
		}
	}
	return strings.Join(out, ", ")
}

// stamps returns the stamps of all records by key.
func (a *agent) stamps() map[string]gossip.Stamp {
	out := map[string]gossip.Stamp{}
	a.State().Table.Range("", func(r gossip.Record) bool {
		out[r.Key] = r.Stamp
		return true
	})
	return out
}

// completed returns the slots whose tasks this node knows to have succeeded.
func (a *agent) completed() (out []record.SlotKey) {
	w := a.State().View()
	for _, j := range w.AllJobs() {
		for _, k := range status.SlotsToShow(w, j, true) {
			if r := w.Slots(k); r != nil && r.State == api.Complete {
				out = append(out, k)
			}
		}
	}
	return out
}
