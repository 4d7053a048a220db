package core

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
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

// LocalFacts is what this machine already has of the things that a job needs. The caller asks the engine before a bid.
type LocalFacts struct {
	Image   bool // the engine has the job's image
	Volumes int  // how many of the volumes that [Core.NewVolumes] lists the engine has

	Found []bidding.Found // what an earlier cluster has left of [volumes.Manager.Unrecorded], without the engine
	Seen  world.Seen      // for the gate
}

// Bid returns this node's answer to a call for bids from the auctioneer from.
func (c *Core) Bid(from api.NodeID, call bidding.Call, here LocalFacts, now time.Time) bidding.Bid {
	call.Job = c.withAddresses(call.Job)
	if c.endsAnyFirst(call) {
		call.Job.Update.Order = api.StopFirst
	}
	c.noteCall(from, call, now)
	w := c.view(now)
	b := c.bidder(w, call.Job, call.Incarnation, call.TemplateHash, call.Slots)
	if held := c.gateBid(w, call, here); held != nil && (b.Misfit == nil || held.Code == bidding.CodeDataFound) {
		b.Misfit = held // a user has to hear of data that are in use, whatever else speaks against this node
	}
	for _, f := range here.Found {
		f.Engine = cmp.Or(c.engine, string(c.cfg.ID))
		b.Found = append(b.Found, f)
	}
	if c.faults.Bug.HidesFoundVolumes() {
		b.Found = nil
	}
	use := c.useInScores(now)
	knowsUse := use.Excess+use.Other > 0 || use.CPUs > 0 || w.KnowsUse()
	if knowsUse {
		b.Use = use
	}
	if !call.Dry && len(call.Slots) > 0 {
		b.Kept = c.keptFrom(w, &call.Job, record.SlotKey{Job: call.Job.Name, Incarnation: call.Incarnation, Slot: call.Slots[0]})
	}
	b.HasImage = here.Image
	b.HasVolumes = here.Volumes
	b.NewVolumes = len(c.NewVolumes(call))
	bid := bidding.MakeBid(call, b)
	if knowsUse && call.Size > 0 {
		bid.Headroom = b.Headroom()
	}
	return bid
}

// bidder returns the state of this node that decides its bid for slots of a job: its resources, and every reason to refuse. Hash is the
// job's template hash.
func (c *Core) bidder(w *world.World, j api.Job, incarnation int64, hash string, slots []int) bidding.Bidder {
	ledger, _ := c.Ledger()
	b := bidding.Bidder{
		ID: c.cfg.ID, Name: c.cfg.Name, Drivers: map[string]string{}, Zone: c.zone(),
		Allow: c.cfg.Allow, Addresses: c.addresses, MaxStarts: c.cfg.MaxStarts, Starting: c.ledgerCache.starting, Ledger: ledger,
		OldInstances: map[int]uint64{}, Taken: map[int]uint64{}, Victims: func() []bidding.Victim { return c.victims(w, &j) },
	}
	for _, name := range c.cfg.Drivers {
		b.Drivers[name] = c.driverFaults[name]
	}
	// A node with the data of a slot takes it even if it takes no other tasks, since no other node
	// can. It stops doing so when the deadline of its drain has passed.
	only := !c.drainExpired(w.Now) && slices.Contains(w.PreferredNodesOf(c.index.Jobs[j.Name], slots), c.cfg.ID)
	b.NotAccepting = c.whyClosed(only)
	b.MaxPerNode, b.Misfit = j.MaxPerNode, c.misfit(j)
	b.RecentFailures, b.Excluded = c.excluded(j.Name, hash, w.Now)
	if only {
		b.Excluded = nil
		b.Misfit = refuseMisplacedData(w, c.index.Jobs[j.Name], slots)
		b.MaxPerNode = 0
	}
	if b.Misfit == nil {
		b.Misfit = cmp.Or(c.absentImage(j.PinnedImage(), w.Now), c.ingressTaken(j))
	}
	if !j.GPUs.IsZero() {
		b.GPUs, b.UsingGPUs = c.cfg.GPUs, c.usingGPUs()
	}
	if j.SpreadOver != "" {
		b.Zone = c.ownLabels()[j.SpreadOver]
	}
	asked := map[int]bool{}
	for _, i := range slots {
		asked[i] = true
		a := c.index.Slot(record.SlotKey{Job: j.Name, Incarnation: incarnation, Slot: i})
		switch {
		case a == nil || !a.Accepted():
		case a.State != api.Stopped && a.State != api.Failed && record.IsExclusive(j), c.index.Jobs[j.Name].Lifecycle().AtMostOnce:
			b.Taken[i] = a.Epoch()
		}
	}
	for _, h := range c.listing.Containers {
		if l := h.Labels; l.Job == j.Name && l.Incarnation == incarnation && asked[l.Slot] && h.State != runtime.Exited {
			b.OldInstances[l.Slot] = l.Epoch
		}
	}
	if c.faults.Bidder != nil {
		c.faults.Bidder(&b)
	}
	return b
}

// refuseMisplacedData returns the refusal of slots of the new job j if this node has their data and does not meet its
// constraints, or nil.
func refuseMisplacedData(w *world.World, j *record.Job, slots []int) *api.Refusal {
	for _, i := range slots {
		k := j.Slot(i)
		if why := w.WhyDataMisplaced(j, k); why != nil && slices.Contains(w.DataHolders(j, k).Nodes, w.Self) {
			return &api.Refusal{Code: bidding.CodeConstraint, Retry: bidding.RetryNever, Reason: why.String()}
		}
	}
	return nil
}

// usingGPUs counts the tasks of this node that use its GPUs.
func (c *Core) usingGPUs() (count int) {
	for _, h := range c.listing.Containers {
		if j := c.index.Jobs[h.Labels.Job]; j != nil && !j.Spec.GPUs.IsZero() && h.State != runtime.Exited {
			count++
		}
	}
	return count
}

// whyClosed returns why this node takes no tasks at all, or nil. Only says that no other node can take them, since their data are here: a
// drain or cordon then does not count.
func (c *Core) whyClosed(only bool) *api.Refusal {
	m, state := c.index.Members[c.cfg.ID], c.state()
	switch {
	case !c.acts():
		return &api.Refusal{Code: codeNotReady, Retry: bidding.RetryAfter, After: api.Duration(time.Second), Reason: c.notReady.String()}
	case c.DiskFull():
		return c.refuseIfFull()
	case only:
		return nil
	case state == world.StateDraining || state == world.StateLeaving:
		return &api.Refusal{Code: codeDraining, Retry: bidding.RetryNever, Reason: "is " + state}
	case m != nil && m.Cordoned:
		return &api.Refusal{Code: codeCordoned, Retry: bidding.RetryNever, Reason: "is cordoned"}
	}
	return nil
}

// recentFailures is what a node remembers of the tasks of one job that have failed on it lately.
type recentFailures struct {
	hash  string // the template hash of the tasks
	count int
	at    time.Time // the time of the last failure
	until time.Time // this node sits out the auctions of the job until then
	task  string    // the task that failed last
}

// blame remembers that a task failed here, and keeps this node out of the job's auctions for a while: a node where every task fails at
// once always looks the emptiest. The node sits out for longer than the slot itself waits, so that other nodes come first, and for at
// least as long as the failed start took, since others may hear of the failure late. If another task fails meanwhile, it was started
// before, and counts as the same failure.
func (c *Core) blame(a *record.Assignment, now time.Time) {
	for job, f := range c.failures {
		if now.Sub(f.at) > record.SteadyAfter {
			delete(c.failures, job)
		}
	}
	f := c.failures[a.Key.Job]
	if f == nil || f.hash != a.Hash {
		f = &recentFailures{hash: a.Hash}
		c.failures[a.Key.Job] = f
	}
	if !now.Before(f.until) {
		f.count++
	}
	pause := 2 * bidding.Backoff(max(f.count, a.Failures), 1)
	if a.StartedAt.IsZero() && !a.AcceptedAt.IsZero() {
		pause = max(pause, min(now.Sub(a.AcceptedAt), bidding.BackoffMax))
	}
	f.at = now
	f.until = now.Add(pause)
	f.task = a.Key.String()
}

// excluded returns how often tasks of a job with that template hash have failed here lately and, while this node sits out the job's
// auctions for that, the refusal that says so.
func (c *Core) excluded(job, hash string, now time.Time) (failures int, refusal *api.Refusal) {
	f := c.failures[job]
	if f == nil || f.hash != hash || now.Sub(f.at) >= record.SteadyAfter {
		return 0, nil
	}
	if left := f.until.Sub(now); left > 0 {
		refusal = &api.Refusal{
			Code: bidding.CodeExcluded, Retry: bidding.RetryAfter, After: api.Duration(left.Round(time.Millisecond)),
			Reason: fmt.Sprintf("%s failed here %s ago, sits out for %s more", f.task, now.Sub(f.at).Round(time.Second),
				left.Round(time.Second)),
		}
	}
	return f.count, refusal
}

// ownLabels returns the labels of this node, including those that users gave it.
func (c *Core) ownLabels() map[string]string {
	if m := c.index.Members[c.cfg.ID]; m != nil && !m.Removed {
		return c.labels(m.Given)
	}
	return c.labels(nil)
}

// misfit returns the refusal of a job whose placement constraints this node does not meet, or nil.
func (c *Core) misfit(j api.Job) *api.Refusal {
	if j.Anywhere() {
		return nil
	}
	own := api.Traits{ID: c.cfg.ID, Name: c.cfg.Name, OS: c.cfg.OS, Arch: c.cfg.Arch, Labels: c.ownLabels(), GPUs: c.cfg.GPUs}
	if why := j.Misfit(own); why != "" {
		return &api.Refusal{Code: bidding.CodeConstraint, Retry: bidding.RetryNever, Reason: why}
	}
	return nil
}

// noteAbsent remembers that an image does not exist for the platform of this machine. A bid must not wait for a registry, so a node finds
// that out when it pulls the image.
func (c *Core) noteAbsent(image string, now time.Time) {
	for other, at := range c.absentImages {
		if now.Sub(at) >= world.ImageAbsentFor {
			delete(c.absentImages, other)
		}
	}
	c.absentImages[image] = now
}

// absentImage returns the refusal of tasks whose image was lately found not to exist for the platform of this machine, or nil.
func (c *Core) absentImage(image string, now time.Time) *api.Refusal {
	at, known := c.absentImages[image]
	left := at.Add(world.ImageAbsentFor).Sub(now)
	if !known || left <= 0 {
		return nil
	}
	return &api.Refusal{
		Code: bidding.CodeNoPlatform, Retry: bidding.RetryAfter, After: api.Duration(left.Round(time.Second)),
		Reason: fmt.Sprintf("image %s does not exist for %s/%s", image, c.cfg.OS, c.cfg.Arch),
	}
}

// ingressTaken returns the refusal of a job that wants a host port which another job publishes as an ingress port on every node, or nil.
func (c *Core) ingressTaken(spec api.Job) *api.Refusal {
	own := spec.HostPorts()
	if len(own) == 0 {
		return nil
	}
	ingress := record.IngressOwners(c.index.SortedJobs())
	for _, p := range own {
		if j := c.index.DomainPortOwner(p.Published); j != nil && p.Protocol != "udp" && !c.cfg.NoDomains {
			return &api.Refusal{
				Code: bidding.CodePortTaken, Retry: bidding.RetryCapacity,
				Reason: reason.New(reason.PortOfDomains, p.Published, j.Spec.Name).String(),
			}
		}
		j := ingress[p.Published]
		if j != nil && j.Spec.Name != spec.Name && slices.ContainsFunc(j.Spec.Ports, func(q api.Port) bool {
			return q.Ingress() && q.Collides(p)
		}) {
			return &api.Refusal{
				Code: bidding.CodePortTaken, Retry: bidding.RetryCapacity,
				Reason: reason.New(reason.PortLeads, p.Published, j.Spec.Name).String(),
			}
		}
	}
	return nil
}
