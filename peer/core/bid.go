package core

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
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

// LocalFacts is what the machine has of what a job needs.
type LocalFacts struct {
	Image   bool
	Volumes int    // how many of NewVolumes
	Lacks   string // a volume whose copy a called slot reads, and of which there is no whole one; "" if all are there
}

// Bid answers a call for bids.
func (c *Core) Bid(from api.NodeID, call bidding.Call, here LocalFacts, now time.Time) bidding.Bid {
	call.Job = c.withAddresses(call.Job)
	if c.endsAnyFirst(call) {
		call.Job.Update.Order = api.StopFirst
	}
	c.called(from, call, now)
	b := c.bidder(c.view(now), call.Job, call.Life, call.TemplateHash, call.Slots)
	b.Misfit = cmp.Or(b.Misfit, notWhole(here.Lacks), c.wouldStartEmpty(call, here))
	b.HasImage, b.HasVolumes, b.NewVolumes = here.Image, here.Volumes, len(c.NewVolumes(call))
	return bidding.MakeBid(call, b)
}

// bidder returns the state of this node that decides its bids for slots of a job.
func (c *Core) bidder(w *world.World, j api.Job, life int64, hash string, slots []int) bidding.Bidder {
	ledger, _ := c.Ledger()
	b := bidding.Bidder{
		ID: c.cfg.ID, Name: c.cfg.Name, Drivers: map[string]string{}, Zone: c.zone(),
		Allow: c.cfg.Allow, Addresses: c.addresses, MaxStarts: c.cfg.MaxStarts, Starting: c.committed.starting, Ledger: ledger, OldCopies: map[int]uint64{}, Taken: map[int]uint64{},
	}
	for _, name := range c.cfg.Drivers {
		b.Drivers[name] = c.driverFaults[name]
	}
	// A node with the data of a slot takes it even if it takes no other tasks, since no other node
	// can. It stops doing so when the deadline of its drain has passed.
	only := !c.drainExpired(w.Now) && slices.Contains(w.PreferredNodesOf(c.index.Jobs[j.Name], slots), c.cfg.ID)
	b.NotAccepting = c.closed(only)
	b.MaxPerNode, b.Misfit = j.MaxPerNode, c.misfit(j)
	if b.RecentFailures, b.Excluded = c.excluded(j.Name, hash, w.Now); only {
		b.Excluded, b.Misfit, b.MaxPerNode = nil, nil, 0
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
		switch a := c.index.Slot(record.SlotKey{Job: j.Name, Incarnation: life, Slot: i}); {
		case a == nil || !a.Accepted():
		case a.State != api.Stopped && a.State != api.Failed && record.IsExclusive(j), c.index.Jobs[j.Name].Lifecycle().AtMostOnce:
			b.Taken[i] = a.Epoch()
		}
	}
	for _, h := range c.listing.Containers {
		if l := h.Labels; l.Job == j.Name && l.Life == life && asked[l.Slot] && h.State != runtime.Exited {
			b.OldCopies[l.Slot] = l.Epoch
		}
	}
	if c.faults.Bidder != nil {
		c.faults.Bidder(&b)
	}
	return b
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

// closed returns why this node takes no tasks, or nil. Only means that no other node can take them.
func (c *Core) closed(only bool) *api.Refusal {
	switch m, state := c.index.Members[c.cfg.ID], c.state(); {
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

// fault is what a node remembers of the tasks of a job that failed on it lately.
type fault struct {
	hash  string // the template hash of the tasks
	count int
	at    time.Time // of the last failure
	until time.Time // this node sits out the auctions of the job until then
	task  string    // the one that failed last
}

// blame remembers that a task failed here, and keeps this node out of the job's auctions for a
// while: a node where every task fails at once always looks the emptiest. The node sits out for
// longer than the slot itself waits, so that other nodes come first, and for at least as long as
// the failed start took, since others may hear of the failure late. If another task fails
// meanwhile, it was started before, and counts as the same failure.
func (c *Core) blame(a *record.Assignment, now time.Time) {
	for job, f := range c.failures {
		if now.Sub(f.at) > record.SteadyAfter {
			delete(c.failures, job)
		}
	}
	f := c.failures[a.Key.Job]
	if f == nil || f.hash != a.Hash {
		f = &fault{hash: a.Hash}
		c.failures[a.Key.Job] = f
	}
	if !now.Before(f.until) {
		f.count++
	}
	pause := 2 * bidding.Backoff(max(f.count, a.Failures), 1)
	if a.StartedAt.IsZero() && !a.AcceptedAt.IsZero() {
		pause = max(pause, min(now.Sub(a.AcceptedAt), bidding.BackoffMax))
	}
	f.at, f.until, f.task = now, now.Add(pause), a.Key.String()
}

// excluded returns how often tasks with that template failed here lately and, while this node sits
// out, the refusal that says so.
func (c *Core) excluded(job, hash string, now time.Time) (failures int, refusal *api.Refusal) {
	f := c.failures[job]
	if f == nil || f.hash != hash || now.Sub(f.at) >= record.SteadyAfter {
		return 0, nil
	}
	if left := f.until.Sub(now); left > 0 {
		refusal = &api.Refusal{
			Code: bidding.CodeExcluded, Retry: bidding.RetryAfter, After: api.Duration(left.Round(time.Millisecond)),
			Reason: fmt.Sprintf("%s failed here %s ago, sits out for %s more", f.task, now.Sub(f.at).Round(time.Second), left.Round(time.Second)),
		}
	}
	return f.count, refusal
}
