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
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// renewPause is the longest pause between two rounds of lease requests by a primary.
const renewPause = 10 * time.Second

// urgentRenewPause is the pause between two rounds of lease requests while a lease is half over, or a quorum changes.
const urgentRenewPause = time.Second

// renewalsPerLease is the minimum number of renewals that a primary attempts per lease time.
const renewalsPerLease = 12

// An issuedGrant is what a voter remembers of the last lease of a volume that it has granted.
type issuedGrant struct {
	engine   string // the engine of the node that got the grant
	until    time.Time
	failover bool // that node was not the primary, and asked in order to be promoted
}

// Grant votes on a node's lease requests, and returns the names of the volumes whose leases it grants. It grants a lease only if both
// nodes have the same record of the volume's primary. The caller must sync those records to disk before it responds.
func (p *Planner) Grant(requester api.NodeID, requests []effect.LeaseRequest, now time.Time) (granted []string) {
	w := p.host.World(now)
	if w.NotReady != nil {
		return nil // this node's table may be outdated
	}

	isExpired := func(_ string, grant issuedGrant) bool { return !now.Before(grant.until) }
	maps.DeleteFunc(p.grantsIssued, isExpired)

	node := w.Node(requester)
	for _, request := range requests {
		primary := p.primaryOf(request.Volume)
		if !p.mayGrantRequest(w, node, primary, request) {
			continue
		}

		duration := time.Duration(primary.Quorum.LeaseTime)
		if request.Failover {
			duration = primary.Quorum.Margin()
		}
		p.grantsIssued[request.Volume] = issuedGrant{
			engine:   node.Engine(),
			until:    now.Add(duration),
			failover: request.Failover,
		}
		granted = append(granted, request.Volume)
	}
	return granted
}

// mayGrantRequest reports whether this voter may grant a node's request for a volume's lease. The primary may be nil.
func (p *Planner) mayGrantRequest(w *world.World, requester *world.Node, primary *record.Volume, request effect.LeaseRequest) bool {
	if requester.Engine() == "" {
		return false
	}
	if primary == nil || primary.Quorum == nil {
		return false
	}
	if primary.Stamp != request.Stamp {
		return false // the two nodes have different records of the primary
	}

	if request.Failover {
		return p.mayGrantFailover(w, requester, primary)
	}
	return p.mayGrantRenewal(w, requester.Engine(), primary)
}

// mayGrantFailover reports whether this voter may agree to promote the candidate's copy of a volume.
func (p *Planner) mayGrantFailover(w *world.World, candidate *world.Node, primary *record.Volume) bool {
	if primary.Key.Engine == candidate.Engine() {
		return false
	}

	// A connected primary keeps its volume even if it requests no lease, as when its Docker hangs.
	if w.IsReachable(primary) && !w.IsVolumeCutOff(primary, primary.Quorum.Margin()) {
		return false
	}
	if p.otherEngineMayHoldGrant(primary, candidate.Engine(), w.Now) {
		return false
	}
	return !cannotReadAnyJob(w, candidate, primary.Key.Name)
}

// mayGrantRenewal reports whether this voter may renew a volume's lease for a node on the given engine.
func (p *Planner) mayGrantRenewal(w *world.World, engine string, primary *record.Volume) bool {
	if primary.Key.Engine != engine {
		return false // only the primary may renew
	}

	// A newly promoted primary must wait until earlier grants have expired.
	if primary.Quorum.Unconfirmed {
		return !p.otherEngineMayHoldGrant(primary, engine, w.Now)
	}

	// An established primary is refused only while a vote for another node's failover is valid.
	last := p.grantsIssued[primary.Key.Name]
	votedForFailover := last.failover && p.isHeldByOtherEngine(last, engine, w.Now)
	return !votedForFailover
}

// otherEngineMayHoldGrant reports whether this node may have promised the volume's lease to an engine other than the
// given one. Granting the lease again before that promise expires could allow two writers.
func (p *Planner) otherEngineMayHoldGrant(primary *record.Volume, engine string, now time.Time) bool {
	last := p.grantsIssued[primary.Key.Name]
	if p.isHeldByOtherEngine(last, engine, now) {
		return true
	}

	// Grants are kept only in memory, so one from before a restart may still be valid.
	uptime := now.Sub(p.started)
	return uptime < time.Duration(primary.Quorum.LeaseTime)
}

// isHeldByOtherEngine reports whether the grant is still valid and belongs to an engine other than the given one.
func (p *Planner) isHeldByOtherEngine(grant issuedGrant, engine string, now time.Time) bool {
	return grant.engine != engine && now.Before(grant.until)
}

// A receivedGrant is a voter's grant of a volume's lease to this node. It is timed from when this node sent the request, so it expires here
// before it expires on the voter.
type receivedGrant struct {
	requestedAt time.Time
	duration    time.Duration
	stamp       gossip.Stamp // of the primary's record, which both nodes had
}

// primariesWithQuorum lists the records of the primaries on this node's engine that have a quorum, sorted by name.
func (p *Planner) primariesWithQuorum() (primaries []*record.Volume) {
	if p.engine == "" {
		return nil
	}

	for _, records := range p.index.Volumes {
		if primary := record.PrimaryOf(records); p.hasQuorumHere(primary) {
			primaries = append(primaries, primary)
		}
	}
	slices.SortFunc(primaries, func(a, b *record.Volume) int { return strings.Compare(a.Key.Name, b.Key.Name) })
	return primaries
}

// hasQuorumHere reports whether the primary is on this node's engine and has a quorum. The primary may be nil.
func (p *Planner) hasQuorumHere(primary *record.Volume) bool {
	return p.isLocal(primary) && primary.Quorum != nil
}

// leaseExpiry returns when this node's lease on a volume expires, based on the grants received so far. While the set of voters is changing,
// the old voters' grants apply.
func (p *Planner) leaseExpiry(w *world.World, primary *record.Volume) time.Time {
	if primary.Quorum.OldVoters != nil {
		return p.grantedUntil(w, primary, primary.Quorum.OldVoters, primary.Quorum.Unconfirmed)
	}
	return p.grantedUntil(w, primary, primary.Quorum.Voters, primary.Quorum.Unconfirmed)
}

// holdsLeases reports whether this node is certain to still be the primary of all the volumes. Once a lease has
// expired, another node may be taking over, so this node must not change the copies.
func (p *Planner) holdsLeases(w *world.World, volumes []string) bool {
	for _, name := range volumes {
		primary := p.primaryOf(name)
		if !p.isLocal(primary) {
			return false
		}
		if primary.Quorum != nil && !p.leaseExpiry(w, primary).After(w.Now) {
			return false
		}
	}
	return true
}

// grantedUntil returns until when enough of the voters allow this node to write to the volume. If currentOnly is set,
// it counts only voters that have seen the latest version of the volume's record.
func (p *Planner) grantedUntil(w *world.World, primary *record.Volume, voters []api.NodeID, currentOnly bool) time.Time {
	var expiries []time.Time
	for _, voter := range voters {
		if !p.index.IsRemovedNode(voter) {
			expiries = append(expiries, p.grantExpiry(w, primary, voter, currentOnly))
		}
	}

	needsMajority := primary.Quorum.Unconfirmed
	needed := policy.QuorumSize(len(voters), len(expiries), needsMajority)
	if needed <= 0 {
		return w.Now.Add(time.Duration(primary.Quorum.LeaseTime))
	}

	// Sort the latest expiry first. If n votes are needed, the lease lasts until the nth expiry.
	slices.SortFunc(expiries, func(a, b time.Time) int { return b.Compare(a) })
	return expiries[needed-1]
}

// grantExpiry returns until when one voter allows this node to write to the volume, or the zero time if it has not
// agreed. If currentOnly is set, the voter must have seen the latest version of the volume's record.
func (p *Planner) grantExpiry(w *world.World, primary *record.Volume, voter api.NodeID, currentOnly bool) time.Time {
	leaseTime := time.Duration(primary.Quorum.LeaseTime)

	// This node's own vote needs no request.
	if voter == p.self && p.mayGrantRenewal(w, p.engine, primary) {
		return w.Now.Add(leaseTime)
	}

	grant := p.grantsReceived[primary.Key.Name][voter]
	if currentOnly && grant.stamp != primary.Stamp {
		return time.Time{}
	}
	return grant.requestedAt.Add(min(grant.duration, leaseTime))
}

// dueRenewal returns a single action that renews all of this node's volume leases, as soon as any of them is due. It returns nothing while
// a renewal is in progress.
func (p *Planner) dueRenewal(w *world.World) []action.Action {
	if p.renewing {
		return nil
	}

	primaries := slices.DeleteFunc(p.primariesWithQuorum(), w.GivesUpLease)
	anyDue := slices.ContainsFunc(primaries, func(primary *record.Volume) bool {
		return w.Now.Sub(p.renewedAt) >= p.renewalInterval(w, primary)
	})
	if !anyDue {
		return nil
	}

	var renewal action.RenewLeases
	for _, primary := range primaries {
		renewal.Volumes = append(renewal.Volumes, primary.Key.Name)
	}
	return []action.Action{renewal}
}

// renewalInterval returns the time between two renewals of a volume's lease. It is shorter while the quorum is changing
// or the lease is more than half over.
func (p *Planner) renewalInterval(w *world.World, primary *record.Volume) time.Duration {
	leaseTime := time.Duration(primary.Quorum.LeaseTime)
	interval := min(renewPause, leaseTime/renewalsPerLease)

	quorumChanging := primary.Quorum.Unconfirmed || primary.Quorum.OldVoters != nil
	if quorumChanging {
		return min(interval, urgentRenewPause)
	}

	halfOver := p.leaseExpiry(w, primary).Before(w.Now.Add(leaseTime / 2))
	if halfOver {
		return min(interval, urgentRenewPause)
	}
	return interval
}

// renewalFlow returns the background operation that renews this node's volume leases. It asks the voting nodes, and
// remembers which of them agreed.
func (p *Planner) renewalFlow() *flow.Flow {
	p.renewing = true
	return p.flow(func(f *volumeFlow) {
		w := p.host.World(f.Now)
		primaries := slices.DeleteFunc(p.primariesWithQuorum(), w.GivesUpLease)
		request := p.leaseRequest(w, primaries)

		requestedAt := f.Now
		p.renewedAt = requestedAt
		_ = f.Do(request) // a voter that does not respond grants nothing
		p.renewing = false

		for voter, granted := range request.Granted {
			for _, primary := range primaries {
				if slices.Contains(granted, primary.Key.Name) {
					p.noteGrant(primary, voter, requestedAt)
				}
			}
		}
	})
}

// leaseRequest builds the request that asks other nodes to grant this node the volumes' leases. It goes to all live
// voters, including those that are being replaced.
func (p *Planner) leaseRequest(w *world.World, primaries []*record.Volume) *effect.RequestLeases {
	var requests []effect.LeaseRequest
	var voters []api.NodeID
	for _, primary := range primaries {
		requests = append(requests, effect.LeaseRequest{Volume: primary.Key.Name, Stamp: primary.Stamp})

		for _, id := range slices.Concat(primary.Quorum.Voters, primary.Quorum.OldVoters) {
			if id != p.self && w.Node(id).Alive {
				voters = append(voters, id)
			}
		}
	}

	slices.Sort(voters)
	return &effect.RequestLeases{To: slices.Compact(voters), Requests: requests}
}

// noteGrant remembers that a voter has granted a volume's lease. The grant is timed from when the request was sent.
func (p *Planner) noteGrant(primary *record.Volume, voter api.NodeID, requestedAt time.Time) {
	name := primary.Key.Name
	if p.grantsReceived[name] == nil {
		p.grantsReceived[name] = map[api.NodeID]receivedGrant{}
	}

	p.grantsReceived[name][voter] = receivedGrant{
		requestedAt: requestedAt,
		duration:    time.Duration(primary.Quorum.LeaseTime),
		stamp:       primary.Stamp,
	}
}

// graceDivisor sets the grace period after an agent starts or stalls, which is the lease time divided by graceDivisor. Running tasks may
// continue without a lease for that long, while the agent contacts the voters.
const graceDivisor = 8

// leasedVolumesOf lists the replicated volumes that a task may write to only while this node holds their leases. The
// task may mount them by name, or through a bind mount of their directory.
func (p *Planner) leasedVolumesOf(key record.SlotKey) (primaries []*record.Volume) {
	job := p.index.Job(key.Job)
	task := p.index.Slot(key)
	if job == nil || task == nil || p.engine == "" {
		return nil
	}

	spec := job.SpecOfTask(task)
	for _, name := range spec.BindingVolumes(key.Slot) {
		if primary := p.primaryOf(name); p.hasQuorumHere(primary) {
			primaries = append(primaries, primary)
		}
	}

	// A bind mount of a volume's directory writes to the same data, which the other nodes may fail over.
	directories := spec.Data()
	if len(directories) == 0 {
		return primaries
	}
	for _, primary := range p.primariesWithQuorum() {
		if containsAnyPath(primary, directories) {
			primaries = appendUnique(primaries, primary)
		}
	}
	return primaries
}

// containsAnyPath reports whether the volume is backed by a host directory that equals or contains one of the paths.
func containsAnyPath(volume *record.Volume, paths []string) bool {
	dir := api.Volume{Type: "volume", Driver: volume.Driver, Options: volume.Options}.Directory()
	return dir != "" && slices.ContainsFunc(paths, func(path string) bool { return strings.HasPrefix(path+"/", dir+"/") })
}

// MayWrite reports whether this node holds the leases that the slot's task needs to write to its volumes, with a safety margin to spare. A
// task that is already running gets a short grace period after the agent starts or stalls.
func (p *Planner) MayWrite(w *world.World, key record.SlotKey, isRunning bool) bool {
	for _, primary := range p.leasedVolumesOf(key) {
		grace := time.Duration(primary.Quorum.LeaseTime) / graceDivisor
		if isRunning && w.Now.Before(p.collectingGrantsSince.Add(grace)) {
			continue
		}

		safeUntil := p.leaseExpiry(w, primary).Add(-primary.Quorum.Margin())
		if !safeUntil.After(w.Now) {
			return false
		}
	}
	return true
}
