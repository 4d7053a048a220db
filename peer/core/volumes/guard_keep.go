package volumes

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// What a home does with the promises of guard.go: it says whose count, and stops its tasks when they run out.

const graceShare = 8 // tasks go on for this share of a promise until an agent that has just started has asked the members

// UpdateQuorums keeps the guards of this node's volumes as they should be.
func (m *Manager) UpdateQuorums(w *world.World) {
	m.dropLeftGuards(w)
	copied := m.index.Replicated()
	names := slices.Clone(copied)
	for _, home := range m.guarded() {
		names = append(names, home.Key.Name)
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		home := record.PrimaryOf(m.index.Volumes[name])
		if home == nil || m.engine == "" || home.Key.Engine != m.engine || w.NodeOfVolume(home) != m.self {
			continue
		}
		guard, confirmed := m.nextGuard(w, home, slices.Contains(copied, name) && m.mayFailOver(w, home) && !m.handingOver(name))
		if guard == home.Quorum {
			continue
		}
		next := *home
		next.Quorum, next.Stamp = guard, m.writer.Next(home.Stamp)
		if confirmed {
			next.Priority++ // it wins over that of another node that wanted to take over at the same time
		}
		m.host.Put(next.Record, w.Now)
	}
}

// dropLeftGuards takes the guards from volumes of this node that tasks have left, once no container writes to them. That tells the
// new home that it need not wait for their leases.
func (m *Manager) dropLeftGuards(w *world.World) {
	if !m.host.Listing().Complete() {
		return
	}
	var names []string
	for k, v := range m.index.Records {
		if k.Engine == m.engine && v.Quorum != nil && !v.Removed && !v.LeftAt.IsZero() && v != record.PrimaryOf(m.index.Volumes[k.Name]) && w.NodeOfVolume(v) == m.self {
			names = append(names, k.Name)
		}
	}
	slices.Sort(names)
	for _, name := range names {
		if m.usesVolume(name) || slices.ContainsFunc(m.index.SlotsMounting(name), m.host.Busy) {
			continue
		}
		next := *m.OwnRecord(name)
		next.Quorum, next.Stamp = nil, m.writer.Next(next.Stamp)
		m.host.Put(next.Record, w.Now)
	}
}

// mayFailOver reports whether another node may take a volume over without a person. Copies that no job asks for get old, and none
// has what is mounted below the volume.
func (m *Manager) mayFailOver(w *world.World, home *record.Volume) bool {
	slots := m.index.SlotsMounting(home.Key.Name)
	return len(home.Mounts) == 0 && (len(slots) == 0 || m.wishOf(w.GroupOf(slots[0])).count > 0)
}

// nextGuard returns the guard that a volume of this node should have now, which is the present one if nothing changes. Copied says that
// there are copies, or soon will be. Confirmed means that a home which has taken over may write from now on.
func (m *Manager) nextGuard(w *world.World, home *record.Volume, copied bool) (next *record.Quorum, confirmed bool) {
	g, alone := home.Quorum, []api.NodeID{m.self}
	voters, lasts := alone, m.promiseTime(home)
	if copied {
		voters = m.votersOf(w, g)
	}
	switch {
	case g == nil && len(voters) > 1:
		return &record.Quorum{Voters: voters, OldVoters: alone, LeaseTime: lasts}, false
	case g == nil || !m.heldUntil(w, home).After(w.Now):
		return g, false
	case g.Unconfirmed:
		return &record.Quorum{Voters: g.Voters, OldVoters: g.OldVoters, LeaseTime: g.LeaseTime}, true
	case g.OldVoters != nil && (!m.agreedUntil(w, home, g.OldVoters, true).After(w.Now) || !m.agreedUntil(w, home, g.Voters, true).After(w.Now)):
		return g, false
	case g.OpensFailover() && !m.leased(home.Key.Name):
		return g, false
	case g.OldVoters != nil && slices.Equal(g.Voters, alone):
		return nil, false
	case g.OldVoters != nil:
		return &record.Quorum{Voters: g.Voters, LeaseTime: g.LeaseTime}, false
	case !slices.Equal(voters, g.Voters) && m.bug.SkipsJointQuorum():
		return &record.Quorum{Voters: voters, LeaseTime: g.LeaseTime}, false
	case !slices.Equal(voters, g.Voters):
		return &record.Quorum{Voters: voters, OldVoters: g.Voters, LeaseTime: g.LeaseTime}, false
	case lasts != g.LeaseTime:
		return &record.Quorum{Voters: g.Voters, LeaseTime: lasts}, false
	}
	return g, false
}

// votersOf lists the members that should decide about a volume of this node with copies. Nodes of the second release do not know the
// question, and do not count.
func (m *Manager) votersOf(w *world.World, now *record.Quorum) []api.NodeID {
	out := []api.NodeID{m.self}
	if now != nil { // those that are away stay
		out = slices.DeleteFunc(slices.Clone(now.Voters), m.index.IsRemoved)
	}
	for _, n := range byAge(w) {
		if !slices.Contains(out, n.ID) && len(out) < mostVoters && n.Member && n.Coordinates() && n.CanRead(api.FormatThree) {
			out = append(out, n.ID)
		}
	}
	slices.Sort(out)
	return out
}

// byAge lists the nodes, the member of longest standing first.
func byAge(w *world.World) (out []*world.Node) {
	for _, n := range w.Nodes {
		out = append(out, n)
	}
	slices.SortFunc(out, func(a, b *world.Node) int {
		if a.Joined != b.Joined {
			return int(min(max(a.Joined-b.Joined, -1), 1))
		}
		return strings.Compare(string(a.ID), string(b.ID))
	})
	return out
}

// promiseTime returns how long members promise a volume to its home: as long as the jobs that use it wait for a node.
func (m *Manager) promiseTime(home *record.Volume) (out api.Duration) {
	if home.Quorum != nil {
		out = home.Quorum.LeaseTime
	}
	longest := api.Duration(0)
	for _, name := range m.index.JobsMounting(home.Key.Name) {
		if j := m.index.Jobs[name]; j.Spec.Copies > 0 {
			longest = max(longest, j.Spec.FailoverAfter)
		}
	}
	return cmp.Or(longest, out, api.Duration(2*time.Minute))
}

// guardsOf lists the volumes with a guard that tasks of a slot write to on this node.
func (m *Manager) guardsOf(k record.SlotKey) (out []*record.Volume) {
	j, a := m.index.Jobs[k.Job], m.index.Slot(k)
	if j == nil || a == nil || m.engine == "" {
		return nil
	}
	for _, name := range j.SpecFor(a).BindingVolumes(k.Slot) {
		if home := record.PrimaryOf(m.index.Volumes[name]); home != nil && home.Quorum != nil && home.Key.Engine == m.engine {
			out = append(out, home)
		}
	}
	return out
}

// MayWrite reports whether tasks of a slot may write to its volumes. Runs says that they do so already.
func (m *Manager) MayWrite(w *world.World, k record.SlotKey, runs bool) bool {
	for _, home := range m.guardsOf(k) {
		grace := m.trusts.Add(time.Duration(home.Quorum.LeaseTime) / graceShare)
		if !m.heldUntil(w, home).Add(-home.Quorum.Margin()).After(w.Now) && !(runs && grace.After(w.Now)) && !m.bug.WritesWithoutLease() {
			return false
		}
	}
	return true
}

// handingOver reports whether a volume is about to go to another node, which then decides about it.
func (m *Manager) handingOver(name string) bool {
	t := m.carrying[name]
	return t != nil && t.alone
}

// unguard waits until only this node decides about the volumes of a load, so that it can give them to another one.
func (f *volumeFlow) unguard(l record.VolumeGroup) error {
	m := f.m
	held := func(name string) bool {
		home := record.PrimaryOf(m.index.Volumes[name])
		return home != nil && home.Quorum != nil
	}
	for until := f.Now.Add(holdWait); slices.ContainsFunc(l.Volumes, held); {
		if !f.Now.Before(until) {
			return errors.New("too few members answer")
		}
		if err := f.Do(effect.Pause{For: holdPause}); err != nil {
			return err
		}
	}
	return nil
}
