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
	promotePause      = 2 * time.Second  // before a node tries again to promote its copy
	inProgressPause   = time.Hour        // a pause that keeps a promotion or demotion from beginning again while it runs
	betterReplicaWait = 30 * time.Second // how long to wait for each node with a better copy that does not promote it
)

// PromoteLimit is how long a node may take to turn its copies into plain volumes that tasks can mount.
const PromoteLimit = 5 * time.Minute

// A candidacy tracks this node's attempts to promote its copy of a volume.
type candidacy struct {
	retryAt    time.Time
	triedAt    time.Time
	waitsSince time.Time // when this node began to wait for nodes with better copies; zero if it is not waiting
	best       bool      // this node waits for no other copy, and only needs the votes
}

// duePromotions returns a Promote action for each volume group whose primary is dead and that this node has copies of. The action's flow
// then checks whether the local copies are the newest.
func (m *Manager) duePromotions(w *world.World) (out []action.Action) {
	if m.engine == "" || w.Node(m.self).IsEvacuating() || !w.IsCurrent() {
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

// primaryIsGone reports whether a failover may begin: the primary has a quorum, and every node on its engine has been unreachable for a
// full lease time.
func primaryIsGone(w *world.World, primary *record.Volume) bool {
	if primary == nil || primary.Quorum == nil {
		return false
	}

	return !slices.ContainsFunc(w.NodesWith(primary), func(id api.NodeID) bool {
		return w.Node(id).PresenceAt(w.Now, time.Duration(primary.Quorum.LeaseTime)) != world.Gone
	})
}

// canPromote reports whether this node may attempt a failover of the volume group. It must have a copy of every volume, all primaries must
// be dead, and the group must qualify under [failsOver].
func (m *Manager) canPromote(w *world.World, group record.VolumeGroup) bool {
	unfit := func(name string) bool {
		return !primaryIsGone(w, record.PrimaryOf(m.index.Volumes[name])) || !m.index.HasReplica(name, m.engine) || !w.HasData(name)
	}
	return len(group.Volumes) > 0 && !slices.ContainsFunc(group.Volumes, unfit) && failsOver(w, group)
}

// failsOver reports whether the group qualifies for automatic failover: it should have copies, no file system is mounted inside its
// volumes, and at least one of its tasks should be running.
func failsOver(w *world.World, group record.VolumeGroup) bool {
	return settingsOf(w, group).count > 0 && len(mountsOf(w, group)) == 0 && len(wantedSlots(w, group)) > 0
}

// promotionFlow returns a flow that makes one attempt to promote this node's copies of a volume group.
func (m *Manager) promotionFlow(a action.Promote) *flow.Flow {
	return m.flow(func(f *volumeFlow) {
		attempt := m.candidacies[a.Volumes[0]]
		if f.Now.Sub(attempt.triedAt) > betterReplicaWait { // the earlier tries belong to another outage
			attempt = candidacy{}
		}

		saveAndDefer := func(pause time.Duration) {
			attempt.triedAt, attempt.retryAt = f.Now, f.Now.Add(pause)
			for _, name := range a.Volumes {
				m.candidacies[name] = attempt
			}
		}

		// Prevent a second attempt while this one is running.
		saveAndDefer(inProgressPause)
		err := m.checkFit(a.Volumes, f.Now)
		if err == nil {
			err = f.checkNewest(a, &attempt)
		}

		// Save whether this node is the best candidate, so that nodes with older copies wait for it.
		attempt.best = err == nil
		if attempt.best {
			saveAndDefer(inProgressPause)
			err = f.promote(a)
			attempt.best = !errors.Is(err, errUnusable)
		}

		saveAndDefer(promotePause)
		if err != nil {
			m.log.WithError(err).WithField("volumes", strings.Join(a.Volumes, ", ")).
				Info("cannot fail over to this node yet")
		}
	})
}

// errUnusable says that this node's copies could not be turned into plain volumes, so that other copies need not wait for them.
var errUnusable = errors.New("cannot use the copies on this node")

// promote performs a failover to this node. It collects votes, converts the local copies into regular volumes, collects votes again, and
// records this node as the primary.
func (f *volumeFlow) promote(a action.Promote) error {
	m := f.m
	if _, _, err := f.requestVotes(a); err != nil {
		return err
	}

	promotion := &effect.PromoteReplicas{Volumes: a.Volumes}
	if err := f.Do(promotion); err != nil {
		delete(m.timeRecorded, a.Volumes[0]) // record the state of the copies again, since they may be damaged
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

// checkNewest returns nil if this node has the best intact copies of a volume group. Copies rank by snapshot time, then by whether
// their node has capacity for the tasks, then by lowest node id.
//
// It waits at most betterReplicaWait for each live node that does not respond, or that has better copies and does not promote them.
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
	if m.bug == planted.PromotesAnyReplica { // only the simulator plants bugs
		return nil
	}

	own := effect.ReplicaState{SnapshotTime: local.SnapshotTime, Room: m.CanRunTasks(a.Volumes, f.Now)}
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
		case other.Promoting: // a better candidate is making progress, so restart the timeout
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

// Promoting reports whether this node is about to promote its copies of the volumes, in which case nodes with older copies must wait.
func (m *Manager) Promoting(volumes []string, now time.Time) bool {
	attempt := m.candidacies[volumes[0]]

	// The claim lapses if the promotion takes too long, or if the next attempt is overdue.
	return attempt.best && now.Sub(attempt.triedAt) < PromoteLimit && now.Before(attempt.retryAt.Add(betterReplicaWait/3))
}

// requestVotes asks the voters to grant this node the leases of a group's volumes for a failover. It fails if too few agree, or if they
// respond too late. On success it returns the number of votes received and the total number of voters.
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
		got, need := countVotes(m.index, primary.Quorum, granted, m.bug != planted.PromotesWithHalf) // only the simulator plants bugs
		if got < need {
			return got, need, reason.New(reason.TooFewVotes, got, need, primary.Key.Name).Err()
		}

		// A vote for a failover lasts only for the margin. After that, the voter may grant the volume to another node.
		if f.Now.Sub(askedAt) > primary.Quorum.Margin()/2 {
			return got, need, errors.New("timed out waiting for votes from other nodes")
		}
		agreed, voters = got, len(primary.Quorum.Voters)
	}
	return agreed, voters, nil
}

// countVotes returns how many of the quorum's voters have granted a lease, and how many are required (see [policy.QuorumSize]). While the
// set of voters is changing, the old and the new set must each agree. The counts then refer to the first set that falls short.
func countVotes(x *index.Index, quorum *record.Quorum, granted func(api.NodeID) bool, failover bool) (got, need int) {
	for _, voters := range [][]api.NodeID{quorum.OldVoters, quorum.Voters} {
		remaining := slices.DeleteFunc(slices.Clone(voters), x.IsRemovedNode)
		need = policy.QuorumSize(len(voters), len(remaining), failover)
		got = len(slices.DeleteFunc(remaining, func(id api.NodeID) bool { return !granted(id) }))
		if got < need {
			break
		}
	}
	return got, need
}

// promotedRecords returns the records that make this node the primary of a group's volumes after a failover. The new quorum is unconfirmed
// until the voters acknowledge it. The snapshot time and the vote counts are stored for display to users.
func (m *Manager) promotedRecords(a action.Promote, snapshotTime time.Time, agreed, voters int, now time.Time) (out []*record.Volume) {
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
				v.Failover.Agreed, v.Failover.Of = agreed, voters
			}
			out = append(out, v)
		}
	}
	return out
}

// dueSnapshotTimes returns actions that publish the snapshot times of this node's copies. It does so once for each volume group whose
// primary has become unreachable or was removed.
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

		// Handle each group once, under the name of its first volume.
		if g := policy.Replicas(w).CopyGroupOf(name); m.index.HasReplicas(g, m.engine) && g.Volumes[0] == name && !m.timeRecorded[name] {
			m.timeRecorded[name] = true
			out = append(out, action.RecordSnapshotTime{VolumeGroup: g})
		}
	}
	return out
}

// recordSnapshotTime reads the snapshot time of this node's copies, and whether they are damaged, and writes both to their records.
// Every node can then tell users how old the copies are.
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
	_, _ = f.StoreVolumes(recs...) // even if too few nodes store the records, the local table has them
}
