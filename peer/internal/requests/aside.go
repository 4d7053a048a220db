package requests

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime/atomicfile"
)

// NodeAsides lists what a node has set aside, see api.Service.
func (p *Requests) NodeAsides(ctx context.Context, id string) ([]api.Aside, error) {
	return listFrom(ctx, p, id, rpc.Question{Op: "asides"}, func(a rpc.Answer) []api.Aside { return a.Asides })
}

// Restore asks a node to create a job again that it has set aside, see api.Service.
func (p *Requests) Restore(ctx context.Context, id string, r api.Restoring, o api.WriteOptions) (api.Written, error) {
	if err := r.Validate(); err != nil {
		return api.Written{}, err
	}
	n, err := p.Node(ctx, id)
	if err != nil {
		return api.Written{}, err
	}
	q := rpc.Question{Op: "restore", Work: 2 * state.WriteWait, Restoring: &r, Options: o, By: api.CallerOf(ctx).Name}
	return oneFrom(ctx, p, n.ID, q, func(a rpc.Answer) *api.Written { return a.Written })
}

// Jobs that were set aside may have been removed long ago, and have passwords in their variables. So they stay only
// for a while.
const (
	asideTime  = 30 * 24 * time.Hour
	asideEvery = time.Hour // between two looks for what is not needed any more
)

// asideJob is one job in a file of jobs that this node has set aside.
type asideJob struct {
	file     replica.Aside
	job      *record.Job // nil if it cannot be read
	fault    error       // why it cannot be read
	complete int         // how many of its tasks were complete
}

// listAside lists the jobs that this node has set aside and nobody has restored, the oldest first.
// The table says which jobs were restored, here or by another node that had set them aside too.
// They go from the disk, and so do files asideTime after this was first called for them: those of an earlier release, which
// kept them for ever, must not go at once.
func (p *Requests) listAside() ([]asideJob, error) {
	p.asides.Lock()
	defer p.asides.Unlock()
	files, err := replica.ListAside(p.Config.Dir.File(identity.Asides))
	if err != nil {
		return nil, err
	}
	var out []asideJob
	for _, f := range files {
		left, restored := p.notRestored(f)
		var err error
		switch {
		case !f.Until.IsZero() && time.Now().After(f.Until), len(left) == 0 && len(restored) > 0:
			left, err = nil, atomicfile.Wipe(f.File)
		case len(restored) > 0:
			err = f.Drop(func(r gossip.Record) bool { return slices.Contains(restored, jobOf(r)) })
		case f.Until.IsZero() && f.Damage == nil:
			err = f.KeepUntil(time.Now().Add(asideTime))
		}
		if err != nil {
			p.Log.WithError(err).WithField("file", f.File).Warn("jobs that were set aside and are not needed any more cannot be removed")
		}
		out = append(out, left...)
	}
	p.Lock()
	p.AsideLeft = len(out)
	p.Unlock()
	return out, nil
}

// SetAside keeps the jobs among recs that the table does not know, for orch recover.
func (p *Requests) SetAside(recs []gossip.Record) error {
	unknown := map[string]bool{}
	for _, r := range recs {
		if _, known := p.Replica.Get(r.Key); strings.HasPrefix(r.Key, record.JobPrefix) && !r.Removed && !known {
			unknown[jobOf(r)] = true
		}
	}
	return p.Replica.SetAside(slices.DeleteFunc(slices.Clone(recs), func(r gossip.Record) bool { return !unknown[jobOf(r)] }))
}

// jobOf returns the name of the job to which a record belongs, or "".
func jobOf(r gossip.Record) string {
	if k, err := record.ParseSlotKey(r.Key); err == nil {
		return k.Job
	}
	name, _ := strings.CutPrefix(r.Key, record.JobPrefix)
	return name
}

// TidyAsides removes what was set aside and is not needed any more, now and then, until ctx ends.
func (p *Requests) TidyAsides(ctx context.Context) error {
	tick := time.NewTicker(asideEvery)
	defer tick.Stop()
	for {
		if _, err := p.listAside(); err != nil {
			p.Log.WithError(err).Warn("the jobs that were set aside cannot be listed")
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// notRestored returns the jobs in a file that nobody has restored, and the names of those that were restored.
func (p *Requests) notRestored(f replica.Aside) (left []asideJob, restored []string) {
	if f.Damage != nil {
		return []asideJob{{file: f, fault: f.Damage}}, nil
	}
	w := p.World()
	for _, r := range f.Records {
		if !strings.HasPrefix(r.Key, record.JobPrefix) {
			continue
		}
		if slices.Contains(f.Settled, r.Key) {
			restored = append(restored, jobOf(r))
			continue
		}
		h := asideJob{file: f}
		h.job, h.fault = record.DecodeJob(r, state.Zone)
		if h.fault == nil {
			if now := w.Job(h.job.Spec.Name); now != nil && now.Restored == h.job.Incarnation() {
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
func completeIn(f replica.Aside, j *record.Job) int {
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

// ownAsides sends the jobs that this node has set aside, one at a time, since two may not fit into
// a message.
func (p *Requests) ownAsides(send func([]api.Aside) error) error {
	all, err := p.listAside()
	if err != nil {
		return err
	}
	for _, h := range all {
		if err := send([]api.Aside{p.aside(h)}); err != nil {
			return err
		}
	}
	return nil
}

// aside returns h as users see it.
func (p *Requests) aside(h asideJob) api.Aside {
	a := api.Aside{Node: p.ID, NodeName: p.Config.Name, Time: h.file.Time.UTC(), File: filepath.Base(h.file.File), Path: h.file.File, Complete: h.complete}
	if h.fault != nil {
		a.Reason = h.fault.Error()
		return a
	}
	a.Job, a.Life, a.Spec, a.Stopped = h.job.Spec.Name, h.job.Incarnation(), h.job.AsRead(), h.job.Stopped
	there := p.World().Job(a.Job)
	a.Taken = there != nil && !there.Removed
	if h.file.Peer == "" {
		a.Reason = "node " + p.Config.Name + " had it while the cluster got another secret, and the others did not know it"
		return a
	}
	a.Reason = "node " + p.NameNow(api.NodeID(h.file.Peer)) + " did not know it, and node " + p.Config.Name + " was away so long that the others may have forgotten that the job was removed"
	return a
}

// restoreOwn creates a job again that this node has set aside.
func (p *Requests) restoreOwn(ctx context.Context, q rpc.Question) rpc.Answer {
	if q.Restoring == nil {
		return rpc.Answer{Error: api.Errorf(api.BadRequest, "the question does not say what to restore")}
	}
	old, err := p.findAside(*q.Restoring)
	if err != nil {
		return rpc.Answer{Error: rpc.AsError(err)}
	}
	w, err := p.create(ctx, change.Restore(*q.Restoring, old, q.Options))
	if err != nil {
		return rpc.Answer{Error: rpc.AsError(err)}
	}
	if _, err := p.listAside(); err != nil { // removes what was set aside
		p.Log.WithError(err).Warn("a restored job may be listed again as set aside")
	}
	return rpc.Answer{Written: &w}
}

// findAside returns the latest version of a job that this node has set aside, or nil if it has
// none.
func (p *Requests) findAside(r api.Restoring) (*record.Job, error) {
	all, err := p.listAside()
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
