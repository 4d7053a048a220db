package peertest

import (
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// observed is what the test has observed in a cluster, to compare with what happens later.
type observed struct {
	watchedAt time.Time
	digests   map[*Node]string
	stamps    map[*Node]map[string]gossip.Stamp
	complete  map[*Node]map[record.SlotKey]time.Time // when a node learned that a task is complete
	reach     []reach
}

// reach says which nodes could reach each other from a time on, until the next reach.
type reach struct {
	at              time.Time
	apart, together map[[2]*Node]bool // in neither direction, and in both
}

func newObserved() observed {
	return observed{digests: map[*Node]string{}, stamps: map[*Node]map[string]gossip.Stamp{},
		complete: map[*Node]map[record.SlotKey]time.Time{}}
}

// watch fails the test if a node's table has lost a record or returned to an earlier version of it.
// It also notes which tasks each node knows to be complete.
func (c *Cluster) watch() {
	for _, n := range c.Nodes {
		a := n.Agent
		if a == nil || a.over() {
			continue
		}
		d := a.State().Table.Digest()
		if d == c.digests[n] {
			continue
		}
		c.digests[n] = d
		now, old := a.stamps(), c.stamps[n]
		c.stamps[n] = now
		for key, was := range old {
			// With a short retention, the record may have been removed.
			if is, there := now[key]; !there && c.Retention == 0 && !endedWith(key, now) {
				c.T.Errorf("at %s %s has lost the record %s %+v", TimeOfDay(time.Now()), n.Name, key, was)
			} else if there && is.Compare(was) < 0 {
				c.T.Errorf("at %s %s has gone back from version %+v to %+v of the record %s", TimeOfDay(time.Now()), n.Name, was, is, key)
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

// endedWith says whether a record is gone because its job was created anew.
func endedWith(key string, now map[string]gossip.Stamp) bool {
	for _, kind := range record.Kinds() {
		if kind.Prefix == record.PrefixOf(key) && kind.Parent != nil {
			parent, incarnation, err := kind.Parent(key)
			return err == nil && int64(now[parent].Major) > incarnation
		}
	}
	return false
}

// died forgets what the test saw in the table of n, as it may not have reached the disk.
func (c *Cluster) died(n *Node) {
	delete(c.digests, n)
	delete(c.stamps, n)
	for k, since := range c.complete[n] {
		if time.Since(since) < time.Second {
			delete(c.complete[n], k)
		}
	}
}

// links notes which nodes reach each other from now on.
func (c *Cluster) links() {
	if c.options.OwnOracle { // nothing would read the notes, which grow with the square of the cluster
		return
	}
	r := reach{at: time.Now(), apart: map[[2]*Node]bool{}, together: map[[2]*Node]bool{}}
	for i, a := range c.Nodes {
		for _, b := range c.Nodes[:i] {
			there := c.Net.Reach(a.Name, b.Name)
			back := c.Net.Reach(b.Name, a.Name)
			up := a.Agent != nil && b.Agent != nil
			r.apart[pair(a, b)] = !up || !there && !back
			r.together[pair(a, b)] = up && there && back
		}
	}
	c.reach = append(c.reach, r)
}

func pair(a, b *Node) [2]*Node {
	if a.Name > b.Name {
		a, b = b, a
	}
	return [2]*Node{a, b}
}

// parted returns since when, at a given time, a and b could not reach each other, and since when
// they had been able to before that.
func (c *Cluster) parted(a, b *Node, at time.Time) (since, together time.Time) {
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
func (c *Cluster) checkFrozen() {
	running := map[string]map[*Node]time.Time{}
	for _, h := range c.History() {
		if !c.Frozen[h.Labels.Job] {
			continue
		}
		slot := fmt.Sprintf("%s %d", h.Labels.Task().Slot(), h.Labels.Incarnation)
		switch h.Event {
		case fake.Ran:
			if running[slot] == nil {
				running[slot] = map[*Node]time.Time{}
			}
			running[slot][h.Node] = h.At
		case fake.Ended, fake.Gone:
			delete(running[slot], h.Node)
		case fake.Starting:
			for other, ran := range running[slot] {
				since, together := c.parted(other, h.Node, h.At)
				if other != h.Node && h.At.Sub(since) > known/2 && since.Sub(together) > known && since.Sub(ran) > known {
					c.T.Errorf("at %s %s started %s, which still runs on %s, unreachable since %s",
						TimeOfDay(h.At), h.Node.Name, h.Labels.Task(), other.Name,
						TimeOfDay(since))
				}
			}
		}
	}
}

// ForgetStamps frees the stamps that the checks remember of each table, for tests that measure memory.
func (c *Cluster) ForgetStamps() { clear(c.stamps) }

// stamps returns the stamps of all records by key.
func (a *Agent) stamps() map[string]gossip.Stamp {
	out := map[string]gossip.Stamp{}
	a.State().Table.Range("", func(r gossip.Record) bool {
		out[r.Key] = r.Stamp
		return true
	})
	return out
}

// completed returns the slots whose tasks this node knows to have succeeded.
func (a *Agent) completed() (out []record.SlotKey) {
	w := a.State().View()
	for _, j := range w.AllJobs() {
		for _, k := range status.SlotsToShow(w, j, true) {
			if r := w.AssignmentOf(k); r != nil && r.State == api.Complete {
				out = append(out, k)
			}
		}
	}
	return out
}

// checkHistory checks what must be true at all times. No node runs more than it has room for, or
// two tasks on one port. No node starts an earlier epoch after a later one, or a task that it knows
// to be complete. While all nodes see the same, no attempt is started on two nodes.
func (c *Cluster) checkHistory() {
	used, started := map[*Node]map[string]runtime.Labels{}, started{map[string]uint64{}, map[string]*Node{}}
	for _, h := range c.History() {
		n, l := h.Node, h.Labels
		if used[n] == nil {
			used[n] = map[string]runtime.Labels{}
		}
		switch h.Event {
		case fake.Ended, fake.Gone:
			delete(used[n], h.ID)
		case fake.Starting:
			used[n][h.ID] = l
			c.checkStart(h, started)
		}
		if sum, twice := total(used[n]); !sum.Fits(n.Capacity) || len(twice) > 0 {
			c.T.Errorf("at %s %s uses %v of %v, and these ports twice: %v", TimeOfDay(h.At), n.Name, sum, n.Capacity, twice)
		}
	}
}

// started is what was started so far: the last epoch by node and slot, and the node by attempt.
type started struct {
	last  map[string]uint64
	where map[string]*Node
}

func (c *Cluster) checkStart(h Entry, before started) {
	n, l := h.Node, h.Labels
	slot := fmt.Sprintf("%s %s %d", n.Name, l.Task().Slot(), l.Incarnation)
	if l.Epoch < before.last[slot] && !c.MayGoBack {
		c.T.Errorf("%s started %s after epoch %d", n.Name, l.Task(), before.last[slot])
	}
	before.last[slot] = l.Epoch
	since := c.complete[n][record.SlotKey{Job: l.Job, Incarnation: l.Incarnation, Slot: l.Slot}]
	if !since.IsZero() && h.At.After(since) && !c.MayRerun {
		c.T.Errorf("%s started %s at %s, though it knew since %s that it is complete", n.Name, l.Task(), TimeOfDay(h.At), TimeOfDay(since))
	}
	attempt := fmt.Sprintf("%s %d", l.Task(), l.Incarnation)
	if other := before.where[attempt]; other != nil && other != n && !c.MayStartTwice {
		c.T.Errorf("%s was started on both %s and %s", l.Task(), other.Name, n.Name)
	}
	before.where[attempt] = n
}

// total returns the resources that containers need together, and the ports that more than one of
// them needs.
func total(used map[string]runtime.Labels) (sum api.Resources, twice []string) {
	var ports []api.Port
	for _, l := range used {
		sum = sum.Add(l.Resources)
		for _, p := range l.Ports {
			if slices.ContainsFunc(ports, p.Collides) {
				twice = append(twice, p.HostPort())
			}
			ports = append(ports, p)
		}
	}
	return sum, twice
}
