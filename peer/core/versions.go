package core

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Limits of what a node remembers of earlier versions of jobs.
const (
	versionsKept   = 16       // of one job
	versionsAll    = 16384    // of all
	versionsMemory = 16 << 20 // bytes of their specifications
)

// versions are the versions of jobs that this node saw replaced. The disk has them too, except those
// of jobs that were removed, see [Core.Replaced]. When there are too many, the oldest are forgotten
// first.
type versions struct {
	of      map[string][]version // by job, oldest first; the lists never change
	order   []string             // the job of each version, oldest first
	bytes   int
	changed map[string]bool // jobs whose lists are not on disk yet
	owned   owned
}

type version struct {
	*record.Job
	void bool // it lost to a write made at the same time
	gone bool // its job was removed after it
	size int
}

// add remembers that won took the place of old.
func (v *versions) add(old, won *record.Job) {
	if old == nil || old.Removed || won.UserStamp() == old.UserStamp() { // no user wrote anything
		return
	}
	slim := *old
	slim.Previous, slim.Keys = nil, record.Signatures(old.Keys)
	v.append(version{Job: &slim, void: record.Conflicting(old, won)})
	if won.Removed || won.Incarnation() != old.Incarnation() && !won.Follows(old) {
		name := old.Spec.Name
		all := slices.Clone(v.of[name])
		for i := range all {
			all[i].gone = true
		}
		own(v.owned, &v.of)[name] = all
	}
}

// append adds the latest version of a job.
func (v *versions) append(last version) {
	b, _ := json.Marshal(last.Spec) // plain values: cannot fail
	last.size = len(b)
	name := last.Spec.Name
	own(v.owned, &v.of)[name] = append(v.of[name], last)
	v.order, v.bytes = append(v.order, name), v.bytes+last.size
	v.changed[name] = true
	if len(v.of[name]) > versionsKept {
		v.drop(slices.Index(v.order, name))
	}
	for len(v.order) > versionsAll || v.bytes > versionsMemory {
		v.drop(0)
	}
}

// drop forgets the version at order[i], the oldest of its job.
func (v *versions) drop(i int) {
	name := v.order[i]
	v.changed[name] = true
	v.bytes -= v.of[name][0].size
	of := own(v.owned, &v.of)
	of[name], v.order = of[name][1:], slices.Delete(v.order, i, i+1)
	if len(of[name]) == 0 {
		delete(of, name)
	}
}

// versionsOf lists the known versions of a job that exists, newest first.
func (w *World) versionsOf(cur *record.Job) []version {
	all := []version{{Job: cur}}
	for _, v := range w.index.versions.of[cur.Spec.Name] {
		if v.ETag != cur.ETag {
			all = append(all, v)
		}
	}
	if prev := cur.Previous; prev != nil && !slices.ContainsFunc(all, func(v version) bool { return v.ETag == prev.ETag }) {
		old := &record.Job{Spec: prev.Spec(), UpdatedAt: prev.UpdatedAt, ETag: prev.ETag, Hash: prev.Template}
		old.Stamp.Major, old.Stamp.Minor = uint64(prev.CreatedAt.UnixMilli()), prev.Generation
		all = append(all, version{Job: old})
	}
	slices.SortStableFunc(all, func(a, b version) int { return b.Stamp.Compare(a.Stamp) })
	return all
}

// specBy returns the specification of the tasks of j with that template hash, or the present one if
// none with that hash is known.
func (w *World) specBy(j *record.Job, hash string) api.Job {
	if !j.Removed {
		for _, v := range w.versionsOf(j) {
			if v.Hash == hash {
				return v.Spec
			}
		}
	}
	return j.Spec
}

// History lists the versions of a job, newest first.
func (w *World) History(j *record.Job) []api.Generation {
	all := w.versionsOf(j)
	out := make([]api.Generation, 0, len(all))
	for i, v := range all {
		spec := v.AsRead()
		g := api.Generation{
			Generation: spec.Generation, ETag: spec.ETag, ID: spec.ID, Time: spec.UpdatedAt, Image: spec.Image, Digest: spec.Digest, Replicas: spec.Replicas,
			State: "replaced", Changed: []string{},
		}
		switch back := backFrom(all[:i], v); {
		case v.Job == j:
			g.State = "current"
		case v.void:
			g.State = "void"
		case back != nil:
			g.State, g.Reason = "failed", back.Why
		}
		g.Writer = record.WriterID(v.Stamp)
		g.WriterName, g.Token = w.NameOf(g.Writer), v.Token()
		if v.Rollback != nil {
			g.Reason = fmt.Sprintf("generation %d failed: %s", v.Rollback.From, v.Rollback.Why)
		}
		if i+1 < len(all) {
			g.Changed = changed(all[i+1].Job, v.Job)
		}
		out = append(out, g)
	}
	return out
}

// backFrom returns why the job went back from v, if one of the newer versions says so, or nil.
func backFrom(newer []version, v version) *record.Rollback {
	for _, n := range newer {
		if n.Rollback != nil && n.Rollback.From == v.Version() && n.Incarnation() == v.Incarnation() {
			return n.Rollback
		}
	}
	return nil
}

// changed names what differs between two versions.
func changed(a, b *record.Job) []string {
	out := a.Spec.Differs(b.Spec)
	if a.Stopped != b.Stopped {
		out = append(out, "stopped")
	}
	if a.RestartSeq != b.RestartSeq {
		out = append(out, "restart")
	}
	return out
}

// Generation returns the version of a job with that ETag or number, or nil if it is not known.
func (w *World) Generation(j *record.Job, which string) *api.Job {
	for _, v := range w.versionsOf(j) {
		if which == v.ETag || which == strconv.FormatUint(v.Version(), 10) && !v.void {
			return v.AsRead()
		}
	}
	return nil
}
