package core

import (
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/plan"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Unexported functions that tests call.
var (
	ETag            = record.ETagOf
	RanAs           = record.PinMid
	SameMember      = (*record.Member).Same
	LabelStamp      = (*reconcile.State).LabelStamp
	EncodeResources = world.EncodeResources
	DecodeResources = world.DecodeResources
)

// Steps of flows and ticks that tests take one by one.

func (c *Core) Report(r action.Report, now time.Time)     { c.report(r, now) }
func (c *Core) Starting(s action.Start, now time.Time)    { c.noteStarting(s, now) }
func (c *Core) Discarded(a action.Discard, now time.Time) { c.volumes.NoteDiscarded(a, now) }

func (c *Core) Keep(k record.SlotKey, epoch uint64, local, shared []string, now time.Time) (gossip.Record, error) {
	return c.pinRecord(k, epoch, local, shared, now)
}

func (c *Core) VolumesToMake(k record.SlotKey, epoch uint64, now time.Time) ([]ToMake, error) {
	return c.volumes.VolumesToMake(k, epoch, now)
}

func (c *Core) RecordVolumes(made []Made, now time.Time) ([]gossip.Record, error) {
	return record.EncodeVolumes(c.volumes.RecordVolumes(made), now)
}

func (c *Core) Withdraw(k record.SlotKey, made []Made, now time.Time) []gossip.Record {
	recs, _ := record.EncodeVolumes(c.volumes.WithdrawVolumes(k, made), now)
	return recs
}

// Types of package volumes that the tests name.
type (
	ToMake = volumes.ToMake
	Made   = volumes.Made
)

// RemovedMid is the middle part of the stamp of a removed job or member.
const RemovedMid = record.RemovedMid

// Timing and limits that tests wait for.
const (
	LogsKept    = record.LogsKept
	ExitedKept  = record.ExitedKept
	Steady      = record.SteadyAfter
	PatienceMin = plan.PatienceMin
	PatienceVar = plan.PatienceJitter
)

// Index has the decoded records of the table.
type Index struct{ x *index.Index }

// NewIndex returns an empty index.
func NewIndex(log logrus.FieldLogger) Index {
	return Index{index.New("", time.Time{}, time.LoadLocation, log)}
}

// Apply takes in one record and reports whether it is news.
func (x Index) Apply(r gossip.Record) bool { return x.x.Apply(r, time.Time{}) }

// Drop forgets a key.
func (x Index) Drop(key string) { x.x.Drop(key) }

// Job is what the index has of a job, or nil.
func (x Index) Job(name string) *record.Job { return x.x.Jobs[name] }

// Unread reports whether the job's latest record cannot be read.
func (x Index) Unread(name string) bool { return !x.x.CanRead(name) }

// Slot is what the index has of a slot, or nil.
func (x Index) Slot(k record.SlotKey) *record.Assignment { return x.x.Slot(k) }

// Home returns the pin of a slot, or nil.
func (x Index) Home(k record.PinKey) *record.Pin { return x.x.Pin(k) }

// Member is what the index has of a member, or nil.
func (x Index) Member(id api.NodeID) *record.Member { return x.x.Members[id] }

// Jobs lists the jobs that are not removed, by name.
func (x Index) Jobs() []*record.Job { return x.x.SortedJobs() }

// Sizes counts jobs, names with slots, and members.
func (x Index) Sizes() (jobs, slots, members int) {
	return len(x.x.Jobs), len(x.x.Slots), len(x.x.Members)
}

// ClockOff returns how far a clock is off if those of the other nodes are so far ahead of it.
func ClockOff(others ...time.Duration) time.Duration {
	c := Core{clock: clockCheck{ahead: others}}
	return c.ClockOff()
}

// Contacts counts the nodes that c remembers something about.
func Contacts(c *Core) int { return len(c.contacts) }
