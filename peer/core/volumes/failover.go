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
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

const (
	promotePause      = 2 * time.Second  // before a node tries again to promote its replica
	whileRunning      = time.Hour        // a pause that keeps a promotion or demotion from beginning again while it runs
	betterReplicaWait = 30 * time.Second // how long to wait for each node with a better replica that does not promote it
)

// PromoteLimit is how long a node may take to turn its replicas into plain volumes that tasks can mount.
const PromoteLimit = 5 * time.Minute

// A candidacy is what a node remembers of its tries to promote its replica of a volume.
type candidacy struct {
	retryAt    time.Time
	triedAt    time.Time
	waitsSince time.Time // since when it waits for nodes with better replicas to promote them; zero if it does not
	best       bool      // it waits for no other replica, and only needs the votes
}

// duePromotions returns an action for each volume group whose primary is gone and of which this node has replicas. The flow then finds
// out whether these are the newest.
func (m *Manager) duePromotions(w *world.World) (out []action.Action) {
	if m.engine == "" || w.Node(m.self).Moving() || !w.IsCurrent() {
		return nil
	}

	var orphaned []string
	for name, records := range m.index.Volumes {
		if m.index.HasReplica(name, m.engine) && primaryIsGone(w, record.PrimaryOf(records)) {
			orphaned = append(orphaned, name)
		}
	}
	slices.Sort(orphaned)

	seen := map[string]bool{}
	for _, name := range orphaned {
		if seen[name] {
			continue
		}

		g := policy.Replicas(w).CopyGroupOf(name)
		for _, name := range g.Volumes {
			seen[name] = true
		}

		if m.canPromote(w, g) && !w.Now.Before(m.candidacies[name].retryAt) {
			out = append(out, action.Promote{VolumeGroup: g})
		}
	}
	return out
}

// primaryIsGone reports whether a primary has a quorum and all nodes on its engine have been away for its lease time, so that failover
// may begin.
func primaryIsGone(w *world.World, primary *record.Volume) bool {
	if primary == nil || primary.Quorum == nil {
		return false
	}

	return !slices.ContainsFunc(w.NodesWith(primary), func(id api.NodeID) bool {
		return w.Node(id).PresenceAt(w.Now, time.Duration(primary.Quorum.LeaseTime)) != world.Gone
	})
}

// canPromote reports whether this node may try a failover of a volume group: it has replicas of all volumes, their primaries are gone,
// and the group [failsOver].
func (m *Manager) canPromote(w *world.World, g record.VolumeGroup) bool {
	unfit := func(name string) bool {
		return !primaryIsGone(w, record.PrimaryOf(m.index.Volumes[name])) || !m.index.HasReplica(name, m.engine) || !w.HasData(name)
	}
	return len(g.Volumes) > 0 && !slices.ContainsFunc(g.Volumes, unfit) && failsOver(w, g)
}

// failsOver reports whether the volumes of g are to have replicas, nothing is mounted below them, and a task is to run on them.
func failsOver(w *world.World, g record.VolumeGroup) bool {
	return settingsOf(w, g).count > 0 && len(mountsOf(w, g)) == 0 && len(wantedSlots(w, g)) > 0
}

// promotionFlow returns the flow of one try to promote this node's replicas of a volume group.
func (m *Manager) promotionFlow(a action.Promote) *flow.Flow {
	return m.flow(func(f *volumeFlow) {
		attempt := m.candidacies[a.Volumes[0]]
		if f.Now.Sub(attempt.triedAt) > betterReplicaWait { // the earlier tries belong to another outage
			attempt = candidacy{}
		}

		retryAfter := func(pause time.Duration) {
			attempt.triedAt, attempt.retryAt = f.Now, f.Now.Add(pause)
			for _, name := range a.Volumes {
				m.candidacies[name] = attempt
			}
		}

		retryAfter(whileRunning)
		err := m.checkFit(a.Volumes, f.Now)
		if err == nil {
			err = f.checkNewest(a, &attempt)
		}

		attempt.best = err == nil
		if attempt.best {
			retryAfter(whileRunning)
			err = f.promote(a)
			attempt.best = !errors.Is(err, errUnusable)
		}

		retryAfter(promotePause)
		if err != nil {
			m.log.WithError(err).WithField("volumes", strings.Join(a.Volumes, ", ")).
				Info("cannot fail over to this node yet")
		}
	})
}

// errUnusable says that this node's replicas could not be turned into plain volumes, so that other replicas need not wait for them.
var errUnusable = errors.New("cannot use the copies on this node")

// promote gets the votes for a failover, turns this node's replicas into plain volumes, gets the votes again, and records this node as
// the primary.
func (f *volumeFlow) promote(a action.Promote) error {
	m := f.m
	if _, _, err := f.requestVotes(a); err != nil {
		return err
	}

	promotion := &effect.PromoteReplicas{Volumes: a.Volumes}
	if err := f.Do(promotion); err != nil {
		delete(m.timeRecorded, a.Volumes[0]) // they may have turned out to be damaged
		return fmt.Errorf("%w: %w", errUnusable, err)
	}

	// The first votes may have expired during the promotion.
	agreed, voters, err := f.requestVotes(a)
	if err != nil {
		return err
	}

	_, err = f.StoreVolumes(m.promotedRecords(a, promotion.SnapshotTime, agreed, voters, f.Now)...)
	return err
}

// checkNewest returns nil if this node has the best intact replicas of a volume group. Replicas rank by snapshot time, then by whether
// their node has capacity for the tasks, then by lowest node id.
//
// It waits at most betterReplicaWait for each live node that does not respond, or that has better replicas and does not promote them.
func (f *volumeFlow) checkNewest(a action.Promote, attempt *candidacy) error {
	m := f.m
	remote := &effect.AskReplicas{Volumes: a.Volumes}
	local := &effect.ReadSnapshotTime{Volumes: a.Volumes}
	w := m.host.World(f.Now)
	for _, v := range m.index.Volumes[a.Volumes[0]] {
		if v.IsReplica() && v.Key.Engine != m.engine {
			remote.At = append(remote.At, w.NodeOfVolume(v))
		}
	}

	if err := f.Do(remote); err != nil {
		return err
	}
	if err := f.Do(local); err != nil {
		return err
	}
	if m.bug == planted.PromotesAnyReplica {
		return nil
	}

	own := effect.ReplicaState{SnapshotTime: local.SnapshotTime, Room: m.HasRoom(a.Volumes, f.Now)}
	if own.SnapshotTime.IsZero() || local.Damaged {
		return errors.New("the copies on this node are incomplete or damaged")
	}

	w = m.host.World(f.Now)
	var waitReasons []*reason.Reason
	for _, id := range remote.At {
		other, answered := remote.Found[id]
		switch {
		case !answered && w.Node(id).Up(): // it may have a newer snapshot
			waitReasons = append(waitReasons, reason.New(reason.ReplicaSilent, w.NameOf(id)))
		case !answered, other.Damaged: // not a candidate
		case cmp.Or(other.Compare(own), cmp.Compare(m.self, id)) < 0: // ranks below this node
		case other.Promoting:
			attempt.waitsSince = time.Time{}
			return reason.New(reason.ReplicaNewer, w.NameOf(id)).Err()
		default:
			waitReasons = append(waitReasons, reason.New(reason.ReplicaNewer, w.NameOf(id)))
		}
	}

	if attempt.waitsSince.IsZero() || len(waitReasons) == 0 {
		attempt.waitsSince = f.Now
	}
	if f.Now.Sub(attempt.waitsSince) < time.Duration(len(waitReasons))*betterReplicaWait {
		return waitReasons[0].Err()
	}
	return nil
}

// Promoting reports whether this node is about to promote its replicas of the volumes, so that a node with older ones has to wait.
func (m *Manager) Promoting(volumes []string, now time.Time) bool {
	t := m.candidacies[volumes[0]]
	return t.best && now.Sub(t.triedAt) < PromoteLimit && now.Before(t.retryAt.Add(betterReplicaWait/3))
}

// requestVotes asks the voters to grant this node the leases of a group's volumes for a failover. It fails if too few do, or if they
// respond too late. Otherwise it returns how many of how many voters have agreed.
func (f *volumeFlow) requestVotes(a action.Promote) (agreed, voters int, err error) {
	m, w := f.m, f.m.host.World(f.Now)
	request := &effect.RequestLeases{}
	var primaries []*record.Volume
	for _, name := range a.Volumes {
		primary := record.PrimaryOf(m.index.Volumes[name])
		if primary == nil || primary.Quorum == nil {
			return 0, 0, errors.New("the volume was moved by another operation")
		}
		primaries = append(primaries, primary)
		request.Requests = append(request.Requests, effect.LeaseRequest{Volume: name, Stamp: primary.Stamp, Failover: true})
		request.To = append(request.To, m.otherVoters(w, primary.Quorum)...)
	}

	slices.Sort(request.To)
	request.To = slices.Compact(request.To)
	ownGrants, askedAt := m.Grant(m.self, request.Requests, f.Now), f.Now
	if err := f.Do(request); err != nil {
		return 0, 0, err
	}

	for _, primary := range primaries {
		granted := func(id api.NodeID) bool {
			return id == m.self && slices.Contains(ownGrants, primary.Key.Name) || slices.Contains(request.Granted[id], primary.Key.Name)
		}
		got, need := countVotes(m.index, primary.Quorum, granted, m.bug != planted.PromotesWithHalf)
		if got < need {
			return got, need, reason.New(reason.TooFewAgree, got, need, primary.Key.Name).Err()
		}

		// A vote for a failover lasts only for the margin. After that, the voter may grant the volume to another node.
		if f.Now.Sub(askedAt) > primary.Quorum.Margin()/2 {
			return got, need, errors.New("timed out waiting for votes from other nodes")
		}
		agreed, voters = got, len(primary.Quorum.Voters)
	}
	return agreed, voters, nil
}

// countVotes returns how many voters of q have granted a lease, and how many have to, see [policy.QuorumSize]. While the voters change,
// the old and the new ones each have to agree, and the figures are those of the first set that does not.
func countVotes(x *index.Index, q *record.Quorum, granted func(api.NodeID) bool, failover bool) (got, need int) {
	for _, voters := range [][]api.NodeID{q.OldVoters, q.Voters} {
		left := slices.DeleteFunc(slices.Clone(voters), x.IsRemovedNode)
		need = policy.QuorumSize(len(voters), len(left), failover)
		got = len(slices.DeleteFunc(left, func(id api.NodeID) bool { return !granted(id) }))
		if got < need {
			break
		}
	}
	return got, need
}

// promotedRecords returns the records that make this node the primary of a group's volumes after a failover, with an unconfirmed quorum.
// The snapshot time of its data and the count of votes are kept for users to see.
func (m *Manager) promotedRecords(a action.Promote, snapshotTime time.Time, agreed, of int, now time.Time) (out []*record.Volume) {
	w := m.host.World(now)
	self := api.Node{ID: m.self, Name: m.name}
	// A volume that no task has used yet follows the others, unless its primary is alive: a task may be starting with it there.
	unmade := slices.DeleteFunc(slices.Clone(a.Unmade), func(name string) bool {
		primary := w.PrimaryOf(name)
		return primary != nil && w.IsReachable(primary)
	})
	out = m.movedUnmade(w, record.VolumeGroup{Unmade: unmade}, self)

	for _, name := range a.Volumes {
		primary := record.PrimaryOf(m.index.Volumes[name])
		own := m.index.Volume(record.VolumeKey{Name: name, Engine: m.engine})
		for _, v := range m.movedToReplica(w, primary, own, self, snapshotTime, "") {
			if v.Key == own.Key {
				v.Quorum = &record.Quorum{
					Voters: primary.Quorum.Voters, OldVoters: primary.Quorum.OldVoters, LeaseTime: primary.Quorum.LeaseTime,
					Unconfirmed: true,
				}
				v.Failover.Agreed, v.Failover.Of = agreed, of
			}
			out = append(out, v)
		}
	}
	return out
}

// dueSnapshotTimes returns an action for each volume group whose primary is away or missing, and whose replicas on this node have not had
// their snapshot time written to the table since.
func (m *Manager) dueSnapshotTimes(w *world.World) (out []action.Action) {
	for _, name := range m.index.ReplicatedVolumes() {
		primary := record.PrimaryOf(m.index.Volumes[name])
		slots := m.index.SlotsMounting(name)
		hasReplica := len(slots) > 0 && m.index.HasReplica(name, m.engine)
		orphaned := hasReplica && (w.LacksPrimary(name) || primary != nil && !w.IsReachable(primary))
		if !orphaned {
			delete(m.timeRecorded, name)
			continue
		}

		if g := policy.Replicas(w).CopyGroupOf(name); m.index.HasReplicas(g, m.engine) && g.Volumes[0] == name && !m.timeRecorded[name] {
			m.timeRecorded[name] = true
			out = append(out, action.RecordSnapshotTime{VolumeGroup: g})
		}
	}
	return out
}

// recordSnapshotTime reads the snapshot time of this node's replicas, and whether they are damaged, and writes both to their records.
// Every node can then tell users how old the replicas are.
func (f *volumeFlow) recordSnapshotTime(a action.RecordSnapshotTime) {
	m, e := f.m, &effect.ReadSnapshotTime{Volumes: a.Volumes}
	if err := f.Do(e); err != nil {
		m.log.WithError(err).WithField("volumes", strings.Join(a.Volumes, ", ")).
			Debug("failed to read the snapshot time of the copies on this node")
		delete(m.timeRecorded, a.Volumes[0])
		return
	}

	var recs []*record.Volume
	for _, name := range a.Volumes {
		v := m.index.Volume(record.VolumeKey{Name: name, Engine: m.engine})
		if !v.IsReplica() || v.SnapshotTime.Equal(e.SnapshotTime) && v.Damaged == e.Damaged {
			continue
		}

		next := *v
		next.SnapshotTime = e.SnapshotTime.UTC()
		next.Damaged = e.Damaged
		next.Stamp = m.writer.Next(v.Stamp)
		recs = append(recs, &next)
	}
	_, _ = f.StoreVolumes(recs...) // if too few disks have them, they are in the table of this node all the same
}
