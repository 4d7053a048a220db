package volumes

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// When the home of volumes has been away for as long as their [record.Quorum] says, the node with the newest copies takes over. It asks
// the others with copies how old those are, asks the members for their promises, makes its copies plain volumes, and records that
// it is the home. Then it is one like any other: once more than half have promised it the volumes, see guard.go, the usual auction
// starts the tasks there.

const (
	takePause = 2 * time.Second  // before a node tries again
	takeMost  = time.Hour        // for as long it does not begin again while it tries
	takeWait  = 30 * time.Second // for each node with a better copy that does not get on
)

// candidacy is what a node remembers of its tries to take over a volume.
type candidacy struct {
	retryAt time.Time
	triedAt time.Time
	waits   time.Time // since when it waits for better copies whose nodes do not get on; zero if it does not
	best    bool      // it has no such node to wait for, and only the members keep it from taking over
}

// takeOver says which volumes this node should take over, if it has the newest copies.
func (m *Manager) takeOver(w *world.World) (out []action.Action) {
	if m.engine == "" || w.Node(m.self).Moving() {
		return nil
	}
	var away []string
	for name, copies := range m.index.Volumes {
		if m.index.HasReplica(name, m.engine) && isAway(w, record.PrimaryOf(copies)) {
			away = append(away, name)
		}
	}
	slices.Sort(away)
	seen := map[string]bool{}
	for _, name := range away {
		if seen[name] {
			continue
		}
		for _, k := range m.index.SlotsMounting(name)[:min(1, len(m.index.SlotsMounting(name)))] {
			l := w.GroupOf(k)
			for _, name := range l.Volumes {
				seen[name] = true
			}
			if m.canTake(w, l) && !w.Now.Before(m.candidacies[name].retryAt) {
				out = append(out, action.Promote{VolumeGroup: l})
			}
		}
	}
	return out
}

// isAway reports whether a home has been away for so long that another node may take over.
func isAway(w *world.World, home *record.Volume) bool {
	return home != nil && home.Quorum != nil && !slices.ContainsFunc(w.NodesWith(home), func(id api.NodeID) bool {
		return w.Node(id).At(w.Now, time.Duration(home.Quorum.LeaseTime)) != world.Gone
	})
}

// canTake reports whether this node has copies of all volumes of a load whose home is away, and whether anybody wants the tasks.
func (m *Manager) canTake(w *world.World, l record.VolumeGroup) bool {
	return len(l.Volumes) > 0 && !slices.ContainsFunc(l.Volumes, func(name string) bool {
		return !isAway(w, record.PrimaryOf(m.index.Volumes[name])) || !m.index.HasReplica(name, m.engine)
	}) && m.wishOf(l).count > 0 && len(mountsOf(w, l)) == 0 &&
		slices.ContainsFunc(l.Slots, func(k record.SlotKey) bool { return m.index.Jobs[k.Job].Wants(k.Slot) })
}

// flowOfTakeOver returns the flow that takes volumes over.
func (m *Manager) flowOfTakeOver(a action.Promote) *flow.Flow {
	return m.flow(func(f *volumeFlow) {
		t := m.candidacies[a.Volumes[0]]
		if f.Now.Sub(t.triedAt) > takeWait { // that was after another loss
			t = candidacy{}
		}
		note := func(pause time.Duration) {
			t.triedAt, t.retryAt = f.Now, f.Now.Add(pause)
			for _, name := range a.Volumes {
				m.candidacies[name] = t
			}
		}
		note(takeMost)
		err := f.isNewest(a, &t)
		if t.best = err == nil; t.best {
			note(takeMost)
			err = f.takeOver(a)
			t.best = !errors.Is(err, errUnusable)
		}
		note(takePause)
		if err != nil {
			m.log.WithError(err).WithField("volumes", strings.Join(a.Volumes, ", ")).Info("does not take over yet")
		}
	})
}

var errUnusable = errors.New("the copies here cannot be used")

func (f *volumeFlow) takeOver(a action.Promote) error {
	m := f.m
	if _, _, err := f.agree(a); err != nil {
		return err
	}
	take := &effect.PromoteReplicas{Volumes: a.Volumes}
	if err := f.Do(take); err != nil {
		delete(m.dated, a.Volumes[0]) // they may have turned out to be damaged
		return fmt.Errorf("%w: %w", errUnusable, err)
	}
	agreed, of, err := f.agree(a) // that may have taken long
	if err != nil {
		return err
	}
	_, err = f.StoreVolumes(m.takenOver(a, take.SnapshotTime, agreed, of, f.Now)...)
	return err
}

// isNewest returns nil if no other node has newer copies of a load, or the same and more room. A node that is silent, or does not get on
// with its better copies, is waited for only so long.
func (f *volumeFlow) isNewest(a action.Promote, t *candidacy) error {
	m, find, here := f.m, &effect.AskReplicas{Volumes: a.Volumes}, &effect.ReadSnapshotTime{Volumes: a.Volumes}
	w := m.host.World(f.Now)
	for _, v := range m.index.Volumes[a.Volumes[0]] {
		if v.Replica && v.Key.Engine != m.engine {
			find.At = append(find.At, w.NodeOfVolume(v))
		}
	}
	if err := f.Do(find); err != nil {
		return err
	}
	if err := f.Do(here); err != nil {
		return err
	}
	if m.bug.PromotesAnyReplica() {
		return nil
	}
	own := effect.ReplicaState{Moment: here.SnapshotTime, Room: m.HasRoom(a.Volumes, f.Now)}
	if own.Moment.IsZero() || here.Damaged {
		return errors.New("the copies here are not whole")
	}
	w = m.host.World(f.Now)
	var before []*reason.Reason
	for _, id := range find.At {
		other, answered := find.Found[id]
		switch {
		case !answered && w.Node(id).Up():
			before = append(before, reason.New(reason.ReplicaSilent, w.NameOf(id)))
		case !answered, other.Damaged, cmp.Or(other.Compare(own), cmp.Compare(m.self, id)) < 0:
		case other.Taking:
			t.waits = time.Time{}
			return reason.New(reason.ReplicaNewer, w.NameOf(id)).Err()
		default:
			before = append(before, reason.New(reason.ReplicaNewer, w.NameOf(id)))
		}
	}
	if t.waits.IsZero() || len(before) == 0 {
		t.waits = f.Now
	}
	if f.Now.Sub(t.waits) < time.Duration(len(before))*takeWait {
		return before[0].Err()
	}
	return nil
}

// Promoting reports whether this node is about to take over volumes, so that one with older copies has to wait.
func (m *Manager) Promoting(volumes []string, now time.Time) bool {
	t := m.candidacies[volumes[0]]
	return t.best && now.Sub(t.triedAt) < PromoteLimit && now.Before(t.retryAt.Add(takeWait/3))
}

// HasRoom reports whether this node takes tasks, and has room for those that use the volumes.
func (m *Manager) HasRoom(volumes []string, now time.Time) bool {
	w := m.host.World(now)
	slots := m.index.SlotsMounting(volumes[0])
	if len(slots) == 0 || w.Node(m.self).Moving() || w.Node(m.self).Cordoned() {
		return false
	}
	j, _ := m.index.CombinedJob(w.GroupOf(slots[0]).Slots)
	return j.Spec.Resources.Fits(m.host.Free())
}

// agree asks the members to promise volumes to this node. It returns how many of how many have, and fails if these are too few.
func (f *volumeFlow) agree(a action.Promote) (agreed, of int, err error) {
	m, w, ask, homes := f.m, f.m.host.World(f.Now), &effect.RequestLeases{}, []*record.Volume{}
	for _, name := range a.Volumes {
		home := record.PrimaryOf(m.index.Volumes[name])
		if home == nil || home.Quorum == nil {
			return 0, 0, errors.New("somebody has moved it meanwhile")
		}
		homes = append(homes, home)
		ask.Requests = append(ask.Requests, effect.LeaseRequest{Volume: name, Stamp: home.Stamp, Failover: true})
		ask.To = append(ask.To, m.others(w, home.Quorum)...)
	}
	slices.Sort(ask.To)
	ask.To = slices.Compact(ask.To)
	own, asked := m.Grant(m.self, ask.Requests, f.Now), f.Now
	if err := f.Do(ask); err != nil {
		return 0, 0, err
	}
	for _, home := range homes {
		promised := func(id api.NodeID) bool {
			return id == m.self && slices.Contains(own, home.Key.Name) || slices.Contains(ask.Granted[id], home.Key.Name)
		}
		got, need := m.agreeing(home.Quorum, promised)
		if got < need {
			return got, need, reason.New(reason.TooFewAgree, got, need, home.Key.Name).Err()
		}
		if f.Now.Sub(asked) > home.Quorum.Margin()/2 {
			return got, need, errors.New("the members have answered too late")
		}
		agreed, of = got, len(home.Quorum.Voters)
	}
	return agreed, of, nil
}

// agreeing returns how many of the members that decide have promised a volume to a node that takes over, and how many are needed.
func (m *Manager) agreeing(g *record.Quorum, promised func(api.NodeID) bool) (got, need int) {
	for _, voters := range [][]api.NodeID{g.OldVoters, g.Voters} {
		left := slices.DeleteFunc(slices.Clone(voters), m.index.IsRemoved)
		need = world.QuorumSize(len(voters), len(left), !m.bug.PromotesWithHalf())
		got = len(slices.DeleteFunc(left, func(id api.NodeID) bool { return !promised(id) }))
		if got < need {
			break
		}
	}
	return got, need
}

// takenOver returns the records by which this node is the home of volumes whose data are of that moment.
func (m *Manager) takenOver(a action.Promote, moment time.Time, agreed, of int, now time.Time) (out []*record.Volume) {
	w, self := m.host.World(now), api.Node{ID: m.self, Name: m.name}
	// A volume that no task has used yet follows the others, unless its home is alive: a task may be starting with it there.
	unmade := slices.DeleteFunc(slices.Clone(a.Unmade), func(name string) bool {
		home := w.PrimaryOf(name)
		return home != nil && w.IsReachable(home)
	})
	out = m.movedUnmade(w, record.VolumeGroup{Unmade: unmade}, self)
	for _, name := range a.Volumes {
		home, own := record.PrimaryOf(m.index.Volumes[name]), m.index.Volume(record.VolumeKey{Name: name, Engine: m.engine})
		for _, v := range m.movedToCopy(w, home, own, self, moment, "") {
			if v.Key == own.Key {
				v.Quorum = &record.Quorum{Voters: home.Quorum.Voters, OldVoters: home.Quorum.OldVoters, LeaseTime: home.Quorum.LeaseTime, Unconfirmed: true}
				v.Failover.Agreed, v.Failover.Of = agreed, of
			}
			out = append(out, v)
		}
	}
	return out
}
