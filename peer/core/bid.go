package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// Codes of refusals that are about the state of the node, and not about the job.
const (
	codeNotReady  = "not_ready"
	codeNotSynced = "not_synced"
	codeDraining  = "draining"
	codeCordoned  = "cordoned"
)

// Bidder is the part of a node that takes part in auctions: it bids, and accepts or refuses awards. It remembers recent calls and
// awards in order to detect delayed awards and competing auctioneers.
type Bidder struct {
	*basis
	table          *Table
	machine        *Machine
	phase          *Phase
	failures       *failureMemory
	ledger         *Ledger
	mounts         *Mounts
	usage          *Usage
	prefetcher     *Prefetcher
	volumes        *volumes.Manager
	view           viewFunc
	waitingJobs    func() []string       // the jobs for which capacity may have to be withheld
	wasUncontested func(job string) bool // whether nothing had to be withheld from the job at the last tick

	awards  *bidding.LatestSeq             // the latest awards that this node has received
	callers map[recentAuctioneer]time.Time // when each auctioneer last called for bids for a job that must not run twice
}

// LocalFacts describes the image and volumes of a job that already exist on this host. The caller queries the engine for them before
// each bid.
type LocalFacts struct {
	Image   bool // the engine has the job's image
	Volumes int  // how many of [volumes.Manager.NewVolumes] exist on the engine

	Found []bidding.Found       // the [volumes.Manager.Unrecorded] volumes left by a previous cluster; Engine is not set
	Seen  policy.EngineFindings // input for [policy.Gate]
}

// Bid returns this node's response to an auctioneer's call for bids. It does not reserve any capacity.
func (bd *Bidder) Bid(auctioneer api.NodeID, call bidding.Call, facts LocalFacts, now time.Time) bidding.Bid {
	call.Job = bd.machine.withAddresses(call.Job)
	if bd.anyMustStopFirst(call) {
		call.Job.Update.Order = api.StopFirst
	}

	bd.noteCall(auctioneer, call, now)
	w := bd.view(now)
	b := bd.stateFor(w, call.Job, call.Incarnation, call.TemplateHash, call.Slots)
	if refusal := bd.gateBid(w, call, facts); refusal != nil && (b.Misfit == nil || refusal.Code == bidding.CodeDataFound) {
		b.Misfit = refusal // data in use by another cluster is reported before any other mismatch
	}

	for _, f := range facts.Found {
		f.Engine = cmp.Or(bd.machine.engine, string(bd.cfg.ID))
		b.Found = append(b.Found, f)
	}

	// Only the simulator sets the planted bug.
	if bd.faults.Bug == planted.HidesFoundVolumes {
		b.Found = nil
	}

	// Score by measured usage only if there are measurements to go by.
	use := bd.usage.useInScores(now)
	knowsUse := use.Excess+use.Other > 0 || use.CPUs > 0 || capacity.Sizes(w).KnowsUse()
	if knowsUse {
		b.Use = use
	}

	// Withhold capacity for more urgent tasks. Skip this if the job had no competition at the last tick: computing the queue for every
	// bid would be a third of the work of a large recovery. The award always checks the current queue.
	if !call.Dry && len(call.Slots) > 0 && !bd.wasUncontested(call.Job.Name) {
		b.Kept = bd.withheldFrom(w, &call.Job, record.SlotKey{Job: call.Job.Name, Incarnation: call.Incarnation, Slot: call.Slots[0]})
	}

	b.HasImage = facts.Image
	b.HasVolumes = facts.Volumes
	b.NewVolumes = len(bd.volumes.NewVolumes(call))
	bid := bidding.MakeBid(call, b)
	if knowsUse && call.Size > 0 {
		bid.Headroom = b.Headroom()
	}
	return bid
}

// stateFor collects the node state that determines a bid for the given slots: the node's resources, its existing instances, and any
// reasons to refuse the job.
func (bd *Bidder) stateFor(w *world.World, j api.Job, incarnation int64, templateHash string, slots []int) bidding.Bidder {
	ledger, _ := bd.ledger.Committed()
	b := bidding.Bidder{
		ID: bd.cfg.ID, Name: bd.cfg.Name, Drivers: map[string]string{}, Zone: bd.machine.zone(),
		Allow: bd.cfg.Allow, Addresses: bd.machine.addresses, MaxStarts: bd.cfg.MaxStarts,
		Starting: bd.ledger.cache.starting, Ledger: ledger,
		OldInstances: map[int]uint64{}, Taken: map[int]uint64{}, Victims: func() []bidding.Victim { return bd.victims(w, &j) },
	}

	for _, name := range bd.cfg.Drivers {
		b.Drivers[name] = bd.machine.driverFaults[name]
	}

	// A node that has a slot's data ignores most reasons to refuse, because no other node can run the task. This exception ends when
	// the node's drain deadline passes.
	holdsData := !bd.phase.drainExpired(w.Now) && slices.Contains(w.PreferredNodesOf(bd.index.Jobs[j.Name], slots), bd.cfg.ID)
	b.NotAccepting = bd.whyAcceptsNoTasks(holdsData)
	b.MaxPerNode, b.Misfit = j.MaxPerNode, bd.constraintRefusal(j)
	b.RecentFailures, b.Excluded = bd.failures.excluded(j.Name, templateHash, w.Now)
	if holdsData {
		b.Excluded = nil
		b.Misfit = refuseMisplacedData(w, bd.index.Jobs[j.Name], slots)
		b.MaxPerNode = 0
	}

	if b.Misfit == nil {
		b.Misfit = cmp.Or(bd.failures.platformRefusal(j.PinnedImage(), w.Now), bd.ingressTaken(j))
	}
	if !j.GPUs.IsZero() {
		b.GPUs, b.UsingGPUs = bd.cfg.GPUs, bd.machine.usingGPUs()
	}
	if j.SpreadOver != "" {
		b.Zone = bd.machine.ownLabels()[j.SpreadOver]
	}

	// If the job's tasks must not run twice, tell the auctioneer which slots are already assigned.
	asked := map[int]bool{}
	for _, i := range slots {
		asked[i] = true
		a := bd.index.Slot(record.SlotKey{Job: j.Name, Incarnation: incarnation, Slot: i})
		switch {
		case a == nil || !a.Accepted():
			// No node has accepted the slot.
		case a.State != api.Stopped && a.State != api.Failed && record.IsExclusive(j), bd.index.Jobs[j.Name].Lifecycle().AtMostOnce:
			b.Taken[i] = a.Epoch()
		}
	}

	for _, container := range bd.machine.listing.Containers {
		l := container.Labels
		inCall := l.Job == j.Name && l.Incarnation == incarnation && asked[l.Slot]
		if inCall && container.State != runtime.Exited {
			b.OldInstances[l.Slot] = l.Epoch
		}
	}

	// Only tests and the simulator inject faults.
	if bd.faults.Bidder != nil {
		bd.faults.Bidder(&b)
	}
	return b
}

// refusalWithData returns why this node would refuse a slot even if it had the slot's data. It returns nil if the node could run the
// task, if necessary by preemption.
func (bd *Bidder) refusalWithData(j *record.Job, slot int, now time.Time) *api.Refusal {
	j = j.ForSlot(slot)
	call := bidding.Call{Wire: wire.MaxVersion, Job: bd.machine.withAddresses(j.Spec), Incarnation: j.Incarnation(), Slots: []int{slot}}

	b := bd.stateFor(bd.view(now), call.Job, call.Incarnation, j.Hash, call.Slots)

	// A node with the data ignores drains and cordons, recent failures, and the per-node limit.
	b.NotAccepting = bd.whyAcceptsNoTasks(true)
	b.Excluded = nil
	b.MaxPerNode = 0

	call.MayPreempt = true
	bid := bidding.MakeBid(call, b)
	if len(bid.Preemptions) > 0 {
		return nil
	}
	return bid.Refusal
}

// refuseMisplacedData returns a refusal if this node has the data for a slot of a new job, but fails the job's placement constraints.
// Otherwise it returns nil.
func refuseMisplacedData(w *world.World, j *record.Job, slots []int) *api.Refusal {
	for _, i := range slots {
		k := j.Slot(i)
		if why := w.WhyDataMisplaced(j, k); why != nil && slices.Contains(w.DataHolders(j, k).Nodes, w.Self) {
			return &api.Refusal{Code: bidding.CodeConstraint, Retry: bidding.RetryNever, Reason: why.String()}
		}
	}
	return nil
}

// whyAcceptsNoTasks returns why this node accepts no tasks at all, or nil. A node that holds a task's data ignores a drain or cordon,
// because no other node could run the task.
func (bd *Bidder) whyAcceptsNoTasks(holdsData bool) *api.Refusal {
	m, state := bd.index.Members[bd.cfg.ID], bd.phase.state()
	switch {
	case !bd.phase.isOperating():
		return &api.Refusal{
			Code: codeNotReady, Retry: bidding.RetryAfter, After: api.Duration(time.Second), Reason: bd.phase.notReady.String(),
		}
	case bd.machine.DiskFull():
		return bd.refuseIfFull()
	case holdsData:
		return nil
	case state == world.StateDraining || state == world.StateLeaving:
		return &api.Refusal{Code: codeDraining, Retry: bidding.RetryNever, Reason: "is " + state}
	case m != nil && m.Cordoned:
		return &api.Refusal{Code: codeCordoned, Retry: bidding.RetryNever, Reason: "is cordoned"}
	}
	return nil
}

// constraintRefusal returns a refusal if this node fails the job's placement constraints, and nil otherwise.
func (bd *Bidder) constraintRefusal(j api.Job) *api.Refusal {
	if j.Anywhere() {
		return nil
	}
	own := api.Traits{ID: bd.cfg.ID, Name: bd.cfg.Name, OS: bd.cfg.OS, Arch: bd.cfg.Arch, Labels: bd.machine.ownLabels(), GPUs: bd.cfg.GPUs}
	if why := j.Misfit(own); why != "" {
		return &api.Refusal{Code: bidding.CodeConstraint, Retry: bidding.RetryNever, Reason: why}
	}
	return nil
}

// ingressTaken returns a refusal if the job needs a host port that is occupied on every node, either for serving domains or as another
// job's ingress port. Otherwise it returns nil.
func (bd *Bidder) ingressTaken(spec api.Job) *api.Refusal {
	hostPorts := spec.HostPorts()
	if len(hostPorts) == 0 {
		return nil
	}

	ingress := record.IngressOwners(bd.index.SortedJobs())
	for _, p := range hostPorts {
		if j := bd.index.DomainPortOwner(p.Published); j != nil && p.Protocol != "udp" && !bd.cfg.NoDomains {
			return &api.Refusal{
				Code: bidding.CodePortTaken, Retry: bidding.RetryCapacity,
				Reason: reason.New(reason.PortOfDomains, p.Published, j.Spec.Name).String(),
			}
		}

		j := ingress[p.Published]
		collides := func(q api.Port) bool { return q.Ingress() && q.Collides(p) }
		if j != nil && j.Spec.Name != spec.Name && slices.ContainsFunc(j.Spec.Ports, collides) {
			return &api.Refusal{
				Code: bidding.CodePortTaken, Retry: bidding.RetryCapacity,
				Reason: reason.New(reason.PortForwarded, p.Published, j.Spec.Name).String(),
			}
		}
	}
	return nil
}

// codeDiskFull is the code of the refusal of a node whose disk is full.
const codeDiskFull = "disk_full"

// refuseIfFull returns a temporary refusal if this node's disk is full, and nil otherwise.
func (bd *Bidder) refuseIfFull() *api.Refusal {
	if !bd.machine.DiskFull() {
		return nil
	}
	return &api.Refusal{
		Code: codeDiskFull, Retry: bidding.RetryAfter, After: api.Duration(2 * time.Second),
		Reason: reason.New(reason.DiskFullRefuse).String(),
	}
}

// anyMustStopFirst reports whether any slot in the call has a container on this node that must stop before its replacement can start here.
func (bd *Bidder) anyMustStopFirst(call bidding.Call) bool {
	return slices.ContainsFunc(bd.machine.listing.Containers, func(container action.Container) bool {
		ofJob := container.Labels.Job == call.Job.Name && container.Labels.Incarnation == call.Incarnation
		inCall := ofJob && slices.Contains(call.Slots, container.Labels.Slot)
		return inCall && container.State != runtime.Exited && mustStopFirst(call.Job, &container)
	})
}

// mustStopFirst reports whether a container must stop before its replacement starts on the same node. This is required if the replacement
// inherits its anonymous volumes, or would listen on the same ports in a shared network namespace.
func mustStopFirst(j api.Job, container *action.Container) bool {
	return len(container.Kept) > 0 || j.NetworkOf() != "" || slices.Contains(j.HostNamespaces, "network")
}
