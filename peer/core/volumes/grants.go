package volumes

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// renewPause is the longest pause between two rounds of lease requests by a primary.
const renewPause = 10 * time.Second

// renewSoon is the pause between two rounds of lease requests while a lease is half over, or a quorum changes.
const renewSoon = time.Second

// renewShare is the minimum number of renewals that a primary attempts per lease time.
const renewShare = 12

// A givenGrant is what a voter remembers of the last lease of a volume that it has granted.
type givenGrant struct {
	engine   string // the engine of the node that got the grant
	until    time.Time
	failover bool // that node was not the primary, and asked in order to be promoted
}

// Grant votes on a node's lease requests, and returns the names of the volumes whose leases it grants. It grants a lease only if both
// nodes have the same record of the volume's primary. The caller must sync those records to disk before it responds.
func (m *Manager) Grant(requester api.NodeID, requests []effect.LeaseRequest, now time.Time) (out []string) {
	w := m.host.World(now)
	if w.NotReady != nil {
		return nil // this node's table may be outdated
	}

	maps.DeleteFunc(m.given, func(_ string, grant givenGrant) bool { return !now.Before(grant.until) })
	engine := w.Node(requester).Engine()
	for _, request := range requests {
		primary := record.PrimaryOf(m.index.Volumes[request.Volume])
		sameQuorum := primary != nil && primary.Quorum != nil && primary.Stamp == request.Stamp
		if engine == "" || !sameQuorum || !m.mayGrant(w, engine, primary, request.Failover) {
			continue
		}
		if request.Failover && cannotReadAnyJob(w, w.Node(requester), request.Volume) {
			continue
		}

		until := now.Add(time.Duration(primary.Quorum.LeaseTime))
		if request.Failover {
			until = now.Add(primary.Quorum.Margin())
		}
		m.given[request.Volume] = givenGrant{engine, until, request.Failover}
		out = append(out, request.Volume)
	}
	return out
}

// mayGrant reports whether this voter may grant a volume's lease to a node on the given engine. Failover is set if that node wants to
// be promoted. A failover is refused while the primary is reachable or another engine may still hold a grant.
func (m *Manager) mayGrant(w *world.World, engine string, primary *record.Volume, failover bool) bool {
	last := m.given[primary.Key.Name]
	grantedElsewhere := last.engine != engine && w.Now.Before(last.until) && m.bug != planted.GrantsTwice // only the simulator plants bugs

	// Grants are kept only in memory, so one from before a restart may still be valid.
	mayHaveForgotten := w.Now.Sub(m.started) < time.Duration(primary.Quorum.LeaseTime) && m.bug != planted.GrantsAfterRestart
	free := !grantedElsewhere && !mayHaveForgotten

	switch {
	case failover:
		return primary.Key.Engine != engine && !w.IsReachable(primary) && free
	case primary.Key.Engine != engine: // only the primary may renew
		return false
	case primary.Quorum.Unconfirmed: // a newly promoted primary must wait out earlier grants too
		return free
	}

	// An established primary is refused only while a vote for another node's failover is valid.
	return !grantedElsewhere || !last.failover
}

// A receivedGrant is a voter's grant of a volume's lease to this node. It is timed from when this node sent the request, so it expires here
// before it expires on the voter.
type receivedGrant struct {
	asked time.Time
	lasts time.Duration
	stamp gossip.Stamp // of the primary's record, which both nodes had
}

// withQuorum lists the records of the primaries on this node's engine that have a quorum, sorted by name.
func (m *Manager) withQuorum() (out []*record.Volume) {
	for _, records := range m.index.Volumes {
		if primary := record.PrimaryOf(records); m.engine != "" && m.hasQuorumHere(primary) {
			out = append(out, primary)
		}
	}
	slices.SortFunc(out, func(a, b *record.Volume) int { return strings.Compare(a.Key.Name, b.Key.Name) })
	return out
}

// hasQuorumHere reports whether the primary is on this node's engine and has a quorum. The primary may be nil.
func (m *Manager) hasQuorumHere(primary *record.Volume) bool {
	return primary != nil && primary.Quorum != nil && primary.Key.Engine == m.engine
}

// leaseExpiry returns when this node's lease on a volume expires, based on the grants received so far. While the set of voters is changing,
// the old voters' grants apply.
func (m *Manager) leaseExpiry(w *world.World, primary *record.Volume) time.Time {
	if primary.Quorum.OldVoters != nil {
		return m.grantedUntil(w, primary, primary.Quorum.OldVoters, primary.Quorum.Unconfirmed)
	}
	return m.grantedUntil(w, primary, primary.Quorum.Voters, primary.Quorum.Unconfirmed)
}

// holdsLeases reports whether this node is the primary of all the volumes, and has a valid lease for each that has a quorum. Otherwise a
// copy may have been promoted, or be about to be, and this node must not change the copies.
func (m *Manager) holdsLeases(w *world.World, volumes []string) bool {
	return !slices.ContainsFunc(volumes, func(name string) bool {
		primary := record.PrimaryOf(m.index.Volumes[name])
		return primary == nil || primary.Key.Engine != m.engine || primary.Quorum != nil && !m.leaseExpiry(w, primary).After(w.Now)
	})
}

// grantedUntil returns the time until which enough of the given voters have granted this node the volume's lease. If currentOnly is set, it
// counts only grants for the current version of the primary's record.
func (m *Manager) grantedUntil(w *world.World, primary *record.Volume, voters []api.NodeID, currentOnly bool) time.Time {
	leaseTime, expiries := time.Duration(primary.Quorum.LeaseTime), []time.Time{}
	for _, id := range voters {
		grant, expiry := m.received[primary.Key.Name][id], time.Time{}
		switch {
		case m.index.IsRemovedNode(id):
			continue
		case id == m.self && m.mayGrant(w, m.engine, primary, false): // this node's own vote needs no request
			expiry = w.Now.Add(leaseTime)
		case !currentOnly || grant.stamp == primary.Stamp:
			expiry = grant.asked.Add(min(grant.lasts, leaseTime))
		}
		expiries = append(expiries, expiry)
	}

	// Sort the latest expiry first. If n votes are needed, the lease lasts until the nth expiry.
	slices.SortFunc(expiries, func(a, b time.Time) int { return b.Compare(a) })
	needsMajority := primary.Quorum.Unconfirmed && m.bug != planted.PromotesWithHalf // only the simulator plants bugs
	if need := policy.QuorumSize(len(voters), len(expiries), needsMajority); need > 0 {
		return expiries[need-1]
	}
	return w.Now.Add(leaseTime)
}

// dueRenewal returns a single action that renews all of this node's volume leases, as soon as any of them is due. It returns nothing while
// a renewal is in progress.
func (m *Manager) dueRenewal(w *world.World) []action.Action {
	var a action.RenewLeases
	due := false
	for _, primary := range m.withQuorum() {
		leaseTime := time.Duration(primary.Quorum.LeaseTime)
		pause := min(renewPause, leaseTime/renewShare)
		quorumChanging := primary.Quorum.Unconfirmed || primary.Quorum.OldVoters != nil
		if quorumChanging || m.leaseExpiry(w, primary).Before(w.Now.Add(leaseTime/2)) {
			pause = min(pause, renewSoon)
		}
		due = due || w.Now.Sub(m.renewedAt) >= pause
		a.Volumes = append(a.Volumes, primary.Key.Name)
	}

	if !due || m.renewing {
		return nil
	}
	return []action.Action{a}
}

// renewalFlow returns the flow that sends lease requests for all of this node's volumes to their voters, and notes the grants.
func (m *Manager) renewalFlow() *flow.Flow {
	m.renewing = true
	return m.flow(func(f *volumeFlow) {
		w := m.host.World(f.Now)
		primaries := m.withQuorum()
		ask := &effect.RequestLeases{}
		for _, primary := range primaries {
			ask.Requests = append(ask.Requests, effect.LeaseRequest{Volume: primary.Key.Name, Stamp: primary.Stamp})
			ask.To = append(ask.To, m.otherVoters(w, primary.Quorum)...)
		}
		slices.Sort(ask.To)
		ask.To = slices.Compact(ask.To)

		asked := f.Now
		m.renewedAt = asked
		_ = f.Do(ask) // a voter that does not respond grants nothing
		m.renewing = false

		for id, names := range ask.Granted {
			for _, primary := range primaries {
				if slices.Contains(names, primary.Key.Name) {
					m.noteGrant(primary, id, asked)
				}
			}
		}
	})
}

// otherVoters lists the quorum's live voters, both old and new, except for this node. The list may contain duplicates.
func (m *Manager) otherVoters(w *world.World, q *record.Quorum) []api.NodeID {
	return slices.DeleteFunc(slices.Concat(q.Voters, q.OldVoters), func(id api.NodeID) bool { return id == m.self || !w.Node(id).Alive })
}

// noteGrant remembers that a voter has granted a volume's lease. The grant is timed from when the request was sent.
func (m *Manager) noteGrant(primary *record.Volume, voter api.NodeID, requestedAt time.Time) {
	if m.received[primary.Key.Name] == nil {
		m.received[primary.Key.Name] = map[api.NodeID]receivedGrant{}
	}
	m.received[primary.Key.Name][voter] = receivedGrant{requestedAt, time.Duration(primary.Quorum.LeaseTime), primary.Stamp}
}

// graceShare sets the grace period after an agent starts or stalls, which is the lease time divided by graceShare. Running tasks may
// continue without a lease for that long, while the agent contacts the voters.
const graceShare = 8

// quorumVolumesOf lists the volumes whose leases the slot's task needs. These are the local primaries that have a quorum and that the task
// uses, either by name or through a bind mount.
func (m *Manager) quorumVolumesOf(k record.SlotKey) (out []*record.Volume) {
	j, a := m.index.Jobs[k.Job], m.index.Slot(k)
	if j == nil || a == nil || m.engine == "" {
		return nil
	}

	spec := j.SpecFor(a)
	for _, name := range spec.BindingVolumes(k.Slot) {
		if primary := record.PrimaryOf(m.index.Volumes[name]); m.hasQuorumHere(primary) {
			out = append(out, primary)
		}
	}

	// A bind mount of a volume's directory writes to the same data, which the other nodes may fail over.
	directories := spec.Data()
	if len(directories) == 0 || m.bug == planted.DirectoryNeedsNoLease { // only the simulator plants bugs
		return out
	}
	for _, primary := range m.withQuorum() {
		if containsAnyPath(primary, directories) && !slices.Contains(out, primary) {
			out = append(out, primary)
		}
	}
	return out
}

// containsAnyPath reports whether the volume is backed by a host directory that equals or contains one of the paths.
func containsAnyPath(v *record.Volume, paths []string) bool {
	dir := api.Volume{Type: "volume", Driver: v.Driver, Options: v.Options}.Directory()
	return dir != "" && slices.ContainsFunc(paths, func(path string) bool { return strings.HasPrefix(path+"/", dir+"/") })
}

// MayWrite reports whether this node holds the leases that the slot's task needs to write to its volumes, with a safety margin to spare. A
// task that is already running gets a short grace period after the agent starts or stalls.
func (m *Manager) MayWrite(w *world.World, k record.SlotKey, isRunning bool) bool {
	for _, primary := range m.quorumVolumesOf(k) {
		graceEnd := m.collectsSince.Add(time.Duration(primary.Quorum.LeaseTime) / graceShare)
		inGrace := isRunning && graceEnd.After(w.Now)
		hasLease := m.leaseExpiry(w, primary).Add(-primary.Quorum.Margin()).After(w.Now)
		if !hasLease && !inGrace && m.bug != planted.WritesWithoutLease { // only the simulator plants bugs
			return false
		}
	}
	return true
}
