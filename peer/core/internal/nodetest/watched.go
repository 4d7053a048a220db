package nodetest

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// SetVolume records that the node of that name has the volume pgdata. Only n1 to n4 are members.
func (c *Watched) SetVolume(node, engine string, v record.Volume) {
	v.Node = cmp.Or(v.Node, api.NodeID(node))
	v.NodeName = node
	v.Key = record.VolumeKey{Name: "pgdata", Engine: engine}
	v.Stamp = gossip.Stamp{Major: 5, Minor: 1, Writer: "w"}
	r, err := v.Record(c.Now)
	testkit.Must(c.T, err)
	c.Take(r)
}

// SecretOutput stands for what a task has written, which no alert may have.
const SecretOutput = "password=hunter2"

// Watched is a node of four, on which the job db runs with its data, and whose alerts a test reads.
type Watched struct {
	*Primary
	Reports map[api.NodeID][]alerts.Condition // what each node says of its machine
	awards  uint64
	jobs    alerts.Watchlist
}

// NewWatched returns node n1, whose job db wants so many copies.
func NewWatched(t *testing.T, copies int) *Watched {
	c := &Watched{Primary: NewPrimary(t, copies, nil), awards: 100}
	c.Write(change.Stop("web", api.WriteOptions{})) // each core of the tests has it
	return c
}

// Wants fails unless the alerts about jobs and data have these ids, and returns the last of them.
func (c *Watched) Wants(when string, ids ...string) (last api.Alert) {
	c.T.Helper()

	// The first pass takes the changed jobs, so a job that wrongly counts as quiet loses its alerts.
	in := alerts.Input{World: c.World(c.Now), Reports: c.Reports}
	c.jobs.Narrow(in)

	var got []string
	for _, a := range alerts.List(c.jobs.Narrow(in)) {
		if a.Job == "" && a.Volume == "" {
			continue
		}
		if text := a.Message + a.Command; strings.Contains(text, SecretOutput) || strings.Contains(text, "%!") || a.Command == "" {
			c.T.Errorf("%s: the alert is %+v", when, a)
		}
		got, last = append(got, a.ID), a
	}
	if !slices.Equal(got, ids) {
		c.T.Fatalf("%s: the alerts are %q (%s), want %q", when, got, last.Message, ids)
	}
	return last
}

// Says fails unless the alert contains message and names command.
func (c *Watched) Says(a api.Alert, message, command string) {
	c.T.Helper()
	if !strings.Contains(a.Message, message) || a.Command != command {
		c.T.Errorf("the alert says %q and names %q, want %q and %q", a.Message, a.Command, message, command)
	}
}

// Write carries out a change of a job, which has to succeed.
func (c *Watched) Write(ch change.Change) {
	c.T.Helper()
	j, err := c.Editor().Next(ch, c.Now)
	testkit.Must(c.T, err)
	recs, err := j.Records(c.Now)
	testkit.Must(c.T, err)
	c.Take(recs...)
}

// Pass lets time pass while db.0 runs. The node has no engine that would say so.
func (c *Watched) Pass(d time.Duration) {
	c.Primary.Pass(d)
	j := c.Table.Job("db")
	if j.Removed || c.Table.Slot(j.Slot(0)).Owner() != c.World(c.Now).Self {
		return
	}
	c.ReportByStart(action.Report{Key: j.Slot(0), Epoch: 1, State: api.Running}, c.Now)
	c.Take(c.Table.Outbox()...)
}

// AddApp creates the job app.
func (c *Watched) AddApp(edit func(*api.Job)) {
	spec := api.NewJob()
	spec.Name, spec.Driver = "app", "fake"
	edit(&spec)
	Create(c.T, c.Core, c.Replica, spec.Spec(), c.Now)
}

// AcceptApp has this node accept the next attempt at app.0.
func (c *Watched) AcceptApp() {
	c.T.Helper()
	slot := bidding.AwardSlot{Epoch: 1}
	if a := c.Table.Slot(c.Table.Job("app").Slot(0)); a != nil {
		slot.Epoch, slot.Failures = a.Epoch()+1, a.Failures
	}
	job, _ := c.Replica.Get(record.JobKey("app"))
	c.awards++
	award := bidding.Award{Wire: wire.MaxVersion, Boot: "b2", Seq: c.awards, Slots: []bidding.AwardSlot{slot}}
	accepted, refusals := c.Bidder.Accept("b", award, job, nil, c.Now)
	if len(accepted) != 1 {
		c.T.Fatalf("the node refuses the slot: %+v", refusals)
	}
	c.Take(accepted...)
}

// Tell reports r of the current attempt at app.0, within the limits of [Node.ReportByStart].
func (c *Watched) Tell(r action.Report) {
	r.Key = c.Table.Job("app").Slot(0)
	r.Epoch = c.Table.Slot(r.Key).Epoch()
	c.ReportByStart(r, c.Now)
	c.Take(c.Table.Outbox()...)
}

// Runs reports that app.0 has started now, and has that health.
func (c *Watched) Runs(health runtime.Health) {
	c.Tell(action.Report{State: api.Running,
		Container: &runtime.Container{ID: "w", State: runtime.Running, StartedAt: c.Now, Health: health, HealthReport: SecretOutput}})
}

// Fails reports that app.0 has failed.
func (c *Watched) Fails() {
	c.Tell(action.Report{State: api.Failed, Failed: true, Reason: SecretOutput})
}

// Wait moves the clock without a tick.
func (c *Watched) Wait(d time.Duration) { c.Now = c.Now.Add(d) }
