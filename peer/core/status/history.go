package status

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// History lists the known versions of j as users see them, newest first.
func History(w *world.World, j *record.Job) []api.Generation {
	all := versionsOf(w, j)
	out := make([]api.Generation, 0, len(all))
	for i, v := range all {
		spec := v.AsRead()
		g := api.Generation{
			Generation: spec.Generation, ETag: spec.ETag, ID: spec.ID, Time: spec.UpdatedAt,
			Image: spec.Image, Digest: spec.Digest, Replicas: spec.Replicas,
			State: "replaced", Changed: []string{},
		}

		back := rollbackFrom(all[:i], v)
		switch {
		case v.Job == j:
			g.State = "current"
		case v.Void:
			g.State = "void"
		case back != nil:
			g.State, g.Reason = "failed", back.Why
		case v.Spec.Update.Canary > 0:
			g.State = "canary"
		}

		g.Writer = record.WriterID(v.Stamp)
		g.WriterName, g.Token = w.NameOf(g.Writer), v.Token()
		if v.Rollback != nil {
			g.Reason = fmt.Sprintf("version %d failed: %s", v.Rollback.From, v.Rollback.Why)
		}

		if i+1 < len(all) {
			g.Changed = changedFields(all[i+1].Job, v.Job)
		}
		g.Unproven = g.State == "replaced" && isUnproven(j, all, i)
		out = append(out, g)
	}
	return out
}

// isUnproven reports whether all[i] is newer than the last working version of j, and its task template differs from both that version
// and the current one.
func isUnproven(j *record.Job, all []index.Version, i int) bool {
	good := slices.IndexFunc(all, func(v index.Version) bool {
		if j.Rollback != nil {
			return v.Job != j && v.Hash == j.Hash
		}
		return j.Previous != nil && v.ETag == j.Previous.ETag
	})
	if good <= i {
		return false
	}

	tasks := all[i].Spec.TemplateHash(0)
	return tasks != all[good].Spec.TemplateHash(0) && tasks != j.Spec.TemplateHash(0)
}

// Version returns the version of j whose ETag or generation number is which, or nil if it is not known.
func Version(w *world.World, j *record.Job, which string) *api.Job {
	for _, v := range versionsOf(w, j) {
		if which == v.ETag || which == strconv.FormatUint(v.Version(), 10) && !v.Void {
			spec := v.AsRead()
			if v.Job != j {
				spec.Update.Canary = 0 // a rollback to this version must not wait
			}
			return spec
		}
	}
	return nil
}

// versionsOf lists the known versions of the job whose current record is cur, newest first.
func versionsOf(w *world.World, cur *record.Job) []index.Version {
	all := []index.Version{{Job: cur}}
	for _, v := range w.Index.Versions.Of[cur.Spec.Name] {
		if v.ETag != cur.ETag {
			all = append(all, v)
		}
	}

	if prev := cur.Previous; prev != nil && !slices.ContainsFunc(all, func(v index.Version) bool { return v.ETag == prev.ETag }) {
		old := &record.Job{Spec: prev.Spec(), UpdatedAt: prev.UpdatedAt, ETag: prev.ETag, Hash: prev.Template}
		old.Stamp.Major = uint64(prev.CreatedAt.UnixMilli())
		old.Stamp.Minor = prev.Generation
		all = append(all, index.Version{Job: old})
	}

	slices.SortStableFunc(all, func(a, b index.Version) int { return b.Stamp.Compare(a.Stamp) })
	return all
}

// specWithHash returns the version of j whose tasks have that template hash, or the current version if no such one is
// known.
func specWithHash(w *world.World, j *record.Job, hash string) api.Job {
	if !j.Removed {
		for _, v := range versionsOf(w, j) {
			if v.Hash == hash {
				return v.Spec
			}
		}
	}
	return j.Spec
}

// rollbackFrom returns the rollback that undid the version v of a job, if one of the newer versions records it, or nil.
func rollbackFrom(newer []index.Version, v index.Version) *record.Rollback {
	for _, n := range newer {
		if n.Rollback != nil && n.Rollback.From == v.Version() && n.Incarnation() == v.Incarnation() {
			return n.Rollback
		}
	}
	return nil
}

// changedFields names what differs between two versions of a job.
func changedFields(a, b *record.Job) []string {
	out := a.Spec.Differs(b.Spec)
	if a.Stopped != b.Stopped {
		out = append(out, "stopped")
	}
	if a.RestartSeq != b.RestartSeq {
		out = append(out, "restart")
	}
	return out
}
