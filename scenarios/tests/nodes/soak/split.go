package soak

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// Some tasks must not run twice at once. The README states one exception: if a task is not yet
// placed when the network splits, both sides may place it. For a moment after the split has
// healed, two nodes that do not see each other yet may also both place a new task. A task that
// ran before the split and is replaced on the other side is a broken promise.

const (
	// lateStart is how long after a cut a task may start that was placed during the cut: if its
	// node dies or is stopped meanwhile, the node starts it when it is back.
	lateStart = 30 * time.Second
	// reunion is how long after a cut the two sides may take to find each other again.
	reunion = 10 * time.Second
	// blind is how long after a cut two nodes may not see each other although they see other
	// nodes of both sides.
	blind = 3 * time.Second
	// unseen is how long an instance may have been placed before a sample first shows it.
	unseen = time.Second
)

// An attempt is one placement of a task on a node.
type attempt struct {
	task, incarnation string
	epoch             uint64
	node              api.NodeID
}

func attemptOf(c Instance) attempt { return attempt{c.Task, c.Incarnation, c.Epoch, c.Node} }

// splits has the time at which a sample first showed each attempt. It tells duplicate instances that a cut explains from broken
// promises.
type splits map[attempt]time.Time

// note notes when a running instance was first seen.
func (s splits) note(c Instance, now time.Time) {
	if at := attemptOf(c); s[at].IsZero() {
		s[at] = now
	}
}

// explain reports whether a network partition explains every pair of instances of a task.
func (s splits) explain(instances []Instance, apart func(a, b api.NodeID, first, last time.Time) bool) bool {
	for i, c := range instances {
		for _, other := range instances[:i] {
			x, y := s[attemptOf(c)], s[attemptOf(other)]
			if x.After(y) {
				x, y = y, x
			}
			if !apart(c.Node, other.Node, x, y) {
				return false
			}
		}
	}
	return true
}

// A partition is a cut between some nodes and all others.
type partition struct {
	cut          *lab.Cut
	began, ended time.Time // ended is zero while it lasts
}

// part notes that a cut begins. The function that it returns notes that it has ended.
func (inj *injector) part(c *lab.Cut) (ended func()) {
	if len(c.From)+len(c.To) < len(inj.nodes) {
		return func() {} // both ends of a single link still hear of each other through other nodes
	}
	inj.mu.Lock()
	defer inj.mu.Unlock()
	p := &partition{cut: c, began: time.Now()}
	inj.partitions = append(inj.partitions, p)
	return func() {
		inj.mu.Lock()
		defer inj.mu.Unlock()
		p.ended = time.Now()
	}
}

// apart reports whether a partition explains that the nodes a and b run instances of one task, which were first seen at the times first
// and last.
func (inj *injector) apart(a, b api.NodeID, first, last time.Time) bool {
	inj.mu.Lock()
	defer inj.mu.Unlock()
	return slices.ContainsFunc(inj.partitions, func(p *partition) bool {
		from := func(id api.NodeID) bool { return slices.Contains(p.cut.From, inj.ids[id]) }
		return from(a) != from(b) && p.covers(first, last) || p.heals(first, last)
	})
}

// covers reports whether two instances, first seen at the times first and last, may both have been placed while the partition kept its
// sides from hearing of each other.
func (p *partition) covers(first, last time.Time) bool {
	return first.After(p.began) &&
		(p.ended.IsZero() || first.Add(-unseen).Before(p.ended.Add(reunion)) && last.Before(p.ended.Add(lateStart)))
}

// heals reports whether two instances, first seen at the times first and last, may both have been placed right after the partition, by
// nodes that did not see each other yet.
func (p *partition) heals(first, last time.Time) bool {
	return !p.ended.IsZero() && first.Add(-unseen).Before(p.ended.Add(blind)) && first.After(p.ended) && last.Sub(first) < blind
}
