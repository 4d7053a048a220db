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

// NodeAsides lists the jobs that a node has quarantined, see api.Service.
func (rq *Requests) NodeAsides(ctx context.Context, id string) ([]api.Aside, error) {
	return state.ListFrom(ctx, rq.state, id, rpc.ListQuarantined, func(resp rpc.QuarantinedResponse) []api.Aside { return resp.Jobs })
}

// Restore asks a node to create a job again that it has quarantined, see api.Service.
func (rq *Requests) Restore(ctx context.Context, id string, r api.Restoring, o api.WriteOptions) (api.Written, error) {
	if err := r.Validate(); err != nil {
		return api.Written{}, err
	}
	n, err := rq.Node(ctx, id)
	if err != nil {
		return api.Written{}, err
	}
	req := rpc.RestoreJobRequest{Restoring: &r, Options: o, By: api.CallerOf(ctx).Name}
	resp, err := rpc.RestoreJob.Allow(2*state.WriteWait).Call(ctx, rq.state.RPC, n.ID, req)
	return orZero(resp.Written), err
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

// listQuarantined lists the jobs that this node has quarantined and nobody has restored, the oldest first. The table says which jobs
// were restored, here or by another node that had quarantined them too, and those are removed from the disk. A whole file is removed
// quarantineTime after this function first saw it: the files of an earlier release, which kept them for ever, must not go at once.
func (rq *Requests) listQuarantined() ([]quarantinedJob, error) {
	rq.quarantineMu.Lock()
	defer rq.quarantineMu.Unlock()
	files, err := replica.ListQuarantines(rq.cfg.Dir.File(identity.QuarantineDir))
	if err != nil {
		return nil, err
	}
	var out []quarantinedJob
	for _, f := range files {
		left, restored := rq.notRestored(f)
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
			rq.log.WithError(err).WithField("file", f.File).Warn("jobs that were set aside and are not needed any more cannot be removed")
		}
		out = append(out, left...)
	}
	rq.state.Quarantined.Store(int64(len(out)))
	return out, nil
}

// SetAside quarantines the jobs among recs that the table does not know, so that orch recover can restore them.
func (rq *Requests) SetAside(recs []gossip.Record) error {
	unknown := map[string]bool{}
	for _, r := range recs {
		if _, known := rq.state.Table.Get(r.Key); strings.HasPrefix(r.Key, record.JobPrefix) && !r.Removed && !known {
			unknown[jobOf(r)] = true
		}
	}
	return rq.state.Table.Quarantine(slices.DeleteFunc(slices.Clone(recs), func(r gossip.Record) bool { return !unknown[jobOf(r)] }))
}

// jobOf returns the name of the job to which a record belongs, or "".
func jobOf(r gossip.Record) string {
	if k, err := record.ParseSlotKey(r.Key); err == nil {
		return k.Job
	}
	name, _ := strings.CutPrefix(r.Key, record.JobPrefix)
	return name
}

// TidyQuarantine removes the quarantined jobs that are restored or too old, once an hour until ctx ends.
func (rq *Requests) TidyQuarantine(ctx context.Context) error {
	tick := time.NewTicker(quarantineEvery)
	defer tick.Stop()
	for {
		if _, err := rq.listQuarantined(); err != nil {
			rq.log.WithError(err).Warn("the jobs that were set aside cannot be listed")
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// notRestored returns the jobs in a file that nobody has restored, and the names of those that were restored.
func (rq *Requests) notRestored(f replica.Quarantine) (left []quarantinedJob, restored []string) {
	if f.Damage != nil {
		return []quarantinedJob{{file: f, fault: f.Damage}}, nil
	}
	w := rq.state.View()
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

// serveListQuarantined sends the jobs that this node has quarantined, one in each response, since two may not fit into a frame.
func (rq *Requests) serveListQuarantined(
	_ context.Context, _ rpc.Empty, send func(rpc.QuarantinedResponse) error,
) (last rpc.QuarantinedResponse, _ error) {
	all, err := rq.listQuarantined()
	if err != nil {
		return last, err
	}
	for _, h := range all {
		if err := send(rpc.QuarantinedResponse{Jobs: []api.Aside{rq.showQuarantined(h)}}); err != nil {
			return last, err
		}
	}
	return last, nil
}

// showQuarantined returns a quarantined job as users see it.
func (rq *Requests) showQuarantined(h quarantinedJob) api.Aside {
	a := api.Aside{
		Node: rq.state.ID, NodeName: rq.cfg.Name, Time: h.file.Time.UTC(), File: filepath.Base(h.file.File), Path: h.file.File,
		Complete: h.complete,
	}
	if h.fault != nil {
		a.Reason = h.fault.Error()
		return a
	}
	a.Job, a.Life, a.Spec, a.Stopped = h.job.Spec.Name, h.job.Incarnation(), h.job.AsRead(), h.job.Stopped
	there := rq.state.View().Job(a.Job)
	a.Taken = there != nil && !there.Removed
	if h.file.Peer == "" {
		a.Reason = "node " + rq.cfg.Name + " had it while the cluster got another secret, and the others did not know it"
		return a
	}
	a.Reason = "node " + rq.state.NameOf(api.NodeID(h.file.Peer)) + " did not know it, and node " + rq.cfg.Name +
		" was away so long that the others may have forgotten that the job was removed"
	return a
}

// serveRestoreJob creates a job again that this node has quarantined.
func (rq *Requests) serveRestoreJob(ctx context.Context, req rpc.RestoreJobRequest) (resp rpc.WrittenResponse, _ error) {
	if req.Restoring == nil {
		return resp, api.Errorf(api.BadRequest, "the question does not say what to restore")
	}
	old, err := rq.findQuarantined(*req.Restoring)
	if err != nil {
		return resp, err
	}
	w, err := rq.create(asAdmin(ctx, req.By), change.Restore(*req.Restoring, old, req.Options))
	if err != nil {
		return resp, err
	}
	if _, err := rq.listQuarantined(); err != nil { // removes the job from the quarantine
		rq.log.WithError(err).Warn("a restored job may be listed again as set aside")
	}
	return rpc.WrittenResponse{Written: &w}, nil
}

// findQuarantined returns the latest version of a job that this node has quarantined, or nil if it has none. It fails if that version
// cannot run.
func (rq *Requests) findQuarantined(r api.Restoring) (*record.Job, error) {
	all, err := rq.listQuarantined()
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
