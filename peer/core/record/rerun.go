package record

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// A completed task has the highest epoch, so that it wins over every attempt that is still running. A user can still run it again. The
// Major of a slot's stamp counts these reruns in the bits above the epoch, so each rerun wins over all that came before it.
const (
	epochBits = 53
	// MaxReruns is how often one task can be run again within a run of its job.
	MaxReruns = 1000
)

// EpochOf returns the epoch in the Major of a slot's stamp.
func EpochOf(major uint64) uint64 { return major & bidding.MaxEpoch }

// Reruns returns how often a user has run the task again. The assignment may be nil.
func (a *Assignment) Reruns() uint64 {
	if a == nil {
		return 0
	}
	return a.Stamp.Major >> epochBits
}

// SetEpoch gives the assignment an epoch in the same rerun as the previous assignment, which may be nil or the assignment itself.
func (a *Assignment) SetEpoch(epoch uint64, previous *Assignment) {
	a.Stamp.Major = previous.Reruns()<<epochBits | epoch
	if previous != nil {
		a.RerunAfter = previous.RerunAfter
	}
}

// Rerun returns the record that queues a batch task again, with all of its attempts. It has the form of a declined award, which any job
// places again. The caller has to set the stamp's writer.
func (a *Assignment) Rerun(now time.Time) *Assignment {
	next := &Assignment{
		State:      api.Stopped,
		Declined:   true,
		Auctioneer: a.Auctioneer,
		Hash:       a.Hash,
		RerunAfter: a.RunEpoch(),
		FinishedAt: now,
		Key:        a.Key,
		Stamp:      a.Stamp,
	}
	next.Stamp.Major = (a.Reruns()+1)<<epochBits | a.RunEpoch()
	next.SetReason(reason.New(reason.Rerun))
	return next
}

// AwaitsRerun reports whether a user has asked to run the task again, and no node has taken it yet.
func (a *Assignment) AwaitsRerun() bool { return a.ReasonKind == reason.KindRerun }
