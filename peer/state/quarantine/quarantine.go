// Package quarantine keeps the jobs that a node has set aside because the others did not know them, until somebody
// restores them or they are too old. Package replica writes the files.
package quarantine

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
)

// A Store has the quarantined jobs of one node.
type Store struct {
	state *state.State
	mu    sync.Mutex // held while the files are read and written
}

// New returns the store in the data directory of a node, and registers its RPC handler.
func New(s *state.State) *Store {
	q := &Store{state: s}
	rpc.ListQuarantined.HandleStream(s.RPC, q.serveList)
	return q
}

// Tidy removes the jobs that are restored or too old.
func (q *Store) Tidy() error {
	_, err := q.list()
	return err
}

// A node that was long away quarantines the jobs that the others do not know. They may have been removed long ago, and have passwords
// in their variables. So they stay on disk only for a while.
const (
	quarantineTime  = 30 * 24 * time.Hour
	quarantineEvery = time.Hour // between two checks for files that are not needed any more
)

// quarantinedJob is one job in a file of records that this node has quarantined.
type quarantinedJob struct {
	file     replica.Quarantine
	job      *record.Job // nil if it cannot be read
	fault    error       // why it cannot be read
	complete int         // how many of its tasks were complete
}

// list lists the jobs that this node has quarantined and nobody has restored, the oldest first. The table says which jobs
// were restored, here or by another node that had quarantined them too, and those are removed from the disk. A whole file is removed
// quarantineTime after this function first saw it: the files of an earlier release, which kept them for ever, must not go at once.
func (q *Store) list() ([]quarantinedJob, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	files, err := replica.ListQuarantines(q.state.Config.Dir.File(identity.QuarantineDir))
	if err != nil {
		return nil, err
	}
	var out []quarantinedJob
	for _, f := range files {
		left, restored := q.notRestored(f)
		var err error
		switch {
		case !f.Until.IsZero() && time.Now().After(f.Until), len(left) == 0 && len(restored) > 0:
			left, err = nil, atomicfile.Wipe(f.File)
		case len(restored) > 0:
			err = f.Drop(func(r gossip.Record) bool { return slices.Contains(restored, jobOf(r)) })
		case f.Until.IsZero() && f.Damage == nil:
			err = f.KeepUntil(time.Now().Add(quarantineTime))
		}
		if err != nil {
			q.state.Log.WithError(err).WithField("file", f.File).Warn("failed to remove obsolete jobs that were set aside")
		}
		out = append(out, left...)
	}
	q.state.Quarantined.Store(int64(len(out)))
	return out, nil
}

// SetAside quarantines the jobs among recs that the table does not know, so that orch recover can restore them.
func (q *Store) SetAside(recs []gossip.Record) error {
	unknown := map[string]bool{}
	for _, r := range recs {
		if _, known := q.state.Table.Get(r.Key); strings.HasPrefix(r.Key, record.JobPrefix) && !r.Removed && !known {
			unknown[jobOf(r)] = true
		}
	}
	return q.state.Table.Quarantine(slices.DeleteFunc(slices.Clone(recs), func(r gossip.Record) bool { return !unknown[jobOf(r)] }))
}

// jobOf returns the name of the job to which a record belongs, or "".
func jobOf(r gossip.Record) string {
	if k, err := record.ParseSlotKey(r.Key); err == nil {
		return k.Job
	}
	name, _ := strings.CutPrefix(r.Key, record.JobPrefix)
	return name
}

// Run removes the quarantined jobs that are restored or too old, once an hour until ctx ends.
func (q *Store) Run(ctx context.Context) error {
	tick := time.NewTicker(quarantineEvery)
	defer tick.Stop()
	for {
		if err := q.Tidy(); err != nil {
			q.state.Log.WithError(err).Warn("failed to list the jobs that were set aside")
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// notRestored returns the jobs in a file that nobody has restored, and the names of those that were restored.
func (q *Store) notRestored(f replica.Quarantine) (left []quarantinedJob, restored []string) {
	if f.Damage != nil {
		return []quarantinedJob{{file: f, fault: f.Damage}}, nil
	}
	w := q.state.View()
	for _, r := range f.Records {
		if !strings.HasPrefix(r.Key, record.JobPrefix) {
			continue
		}
		if slices.Contains(f.Settled, r.Key) {
			restored = append(restored, jobOf(r))
			continue
		}
		h := quarantinedJob{file: f}
		h.job, h.fault = record.DecodeJob(r, state.Zone)
		if h.fault == nil {
			if now := w.Job(h.job.Spec.Name); now != nil && now.RestoredFrom == h.job.Incarnation() {
				restored = append(restored, jobOf(r))
				continue
			}
			h.complete = completeIn(f, h.job)
		}
		left = append(left, h)
	}
	return left, restored
}

// completeIn counts the complete tasks of a job among the records in a file.
func completeIn(f replica.Quarantine, j *record.Job) int {
	count := 0
	for _, r := range f.Records {
		if k, err := record.ParseSlotKey(r.Key); err != nil || k.Job != j.Spec.Name || k.Incarnation != j.Incarnation() {
			continue
		}
		if a, err := record.DecodeAssignment(r); err == nil && a.State == api.Complete {
			count++
		}
	}
	return count
}

// serveList sends the jobs that this node has quarantined, one in each response, since two may not fit into a frame.
func (q *Store) serveList(
	_ context.Context, _ rpc.Empty, send func(rpc.QuarantinedResponse) error,
) (last rpc.QuarantinedResponse, _ error) {
	all, err := q.list()
	if err != nil {
		return last, err
	}
	for _, h := range all {
		if err := send(rpc.QuarantinedResponse{Jobs: []api.Aside{q.show(h)}}); err != nil {
			return last, err
		}
	}
	return last, nil
}

// show returns a quarantined job as users see it.
func (q *Store) show(h quarantinedJob) api.Aside {
	a := api.Aside{
		Node: q.state.ID, NodeName: q.state.Config.Name, Time: h.file.Time.UTC(), File: filepath.Base(h.file.File), Path: h.file.File,
		Complete: h.complete,
	}
	if h.fault != nil {
		a.Reason = h.fault.Error()
		return a
	}
	a.Job, a.Life = h.job.Spec.Name, h.job.Incarnation()
	a.Spec, a.Stopped = h.job.PublicSpec(), h.job.Stopped
	there := q.state.View().Job(a.Job)
	a.Taken = there != nil && !there.Removed
	if h.file.Peer == "" {
		a.Reason = "node " + q.state.Config.Name + " had this job when the cluster secret was rotated, but the other nodes did not"
		return a
	}
	a.Reason = "node " + q.state.NameOf(api.NodeID(h.file.Peer)) + " did not have this job, and node " + q.state.Config.Name +
		" was unreachable for so long that the record of the job's removal may have expired"
	return a
}

// Find returns the latest version of a job that this node has quarantined, or nil if it has none. It fails if that version
// cannot run.
func (q *Store) Find(r api.Restoring) (*record.Job, error) {
	all, err := q.list()
	if err != nil {
		return nil, err
	}
	var found *record.Job
	for _, h := range all {
		if h.fault != nil || h.job.Spec.Name != r.Job || r.File != "" && r.File != filepath.Base(h.file.File) {
			continue
		}
		if found == nil || h.job.Stamp.Compare(found.Stamp) > 0 {
			found = h.job
		}
	}
	if found == nil {
		return nil, nil
	}
	return found, found.Spec.Workable()
}

// Conditions returns the condition that this node has quarantined jobs which nobody has restored, or nothing.
func (q *Store) Conditions() []alerts.Condition {
	if q.state.Quarantined.Load() == 0 {
		return nil
	}
	all, err := q.list()
	var names []string
	if err != nil {
		names = append(names, "their files cannot be read")
	}
	for _, h := range all {
		if h.job == nil {
			names = append(names, filepath.Base(h.file.File))
		} else {
			names = append(names, h.job.Spec.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []alerts.Condition{alerts.JobsSetAside(names)}
}
