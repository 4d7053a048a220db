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

// History returns the API representation of the job's known versions, newest first.
func History(w *world.World, j *record.Job) []api.Generation {
	versions := versionsOf(w, j)
	out := make([]api.Generation, 0, len(versions))
	for i, v := range versions {
		spec := v.PublicSpec()
		g := api.Generation{
			Generation: spec.Generation, ETag: spec.ETag, ID: spec.ID, Time: spec.UpdatedAt,
			Image: spec.Image, Digest: spec.Digest, Replicas: spec.Replicas,
			State: "replaced", Changed: []string{},
		}

		rollback := rollbackFrom(versions[:i], v)
		switch {
		case v.Job == j:
			g.State = "current"
		case v.Void:
			g.State = "void"
		case rollback != nil:
			g.State, g.Reason = "failed", rollback.Why
		case v.Spec.Update.Canary > 0:
			g.State = "canary"
		}

		g.Writer = record.WriterID(v.Stamp)
		g.WriterName, g.Token = w.NameOf(g.Writer), v.Token()
		if v.Rollback != nil {
			g.Reason = fmt.Sprintf("version %d failed: %s", v.Rollback.From, v.Rollback.Why)
		}

		if i+1 < len(versions) {
			g.Changed = changedFields(versions[i+1].Job, v.Job)
		}
		g.Unproven = g.State == "replaced" && isUnproven(j, versions, i)
		out = append(out, g)
	}
	return out
}

// isUnproven reports whether the job version at index i is not known to have worked. That is the case if it is newer than the last working
// version, and its task template differs from both that version and the current one. The versions are sorted newest first.
func isUnproven(j *record.Job, versions []index.Version, i int) bool {
	// The last working version is the one that a rollback restored, or else the job's Previous version.
	lastWorking := slices.IndexFunc(versions, func(v index.Version) bool {
		if j.Rollback != nil {
			return v.Job != j && v.Hash == j.Hash
		}
		return j.Previous != nil && v.ETag == j.Previous.ETag
	})
	if lastWorking <= i {
		return false
	}

	template := versions[i].Spec.TemplateHash(0)
	return template != versions[lastWorking].Spec.TemplateHash(0) && template != j.Spec.TemplateHash(0)
}

// Version returns the job version identified by an ETag or a generation number, or nil if no such version is known.
func Version(w *world.World, j *record.Job, ref string) *api.Job {
	for _, v := range versionsOf(w, j) {
		if ref == v.ETag || ref == strconv.FormatUint(v.Version(), 10) && !v.Void {
			spec := v.PublicSpec()
			if v.Job != j {
				spec.Update.Canary = 0 // a rollback to this version must not pause at canaries
			}
			return spec
		}
	}
	return nil
}

// versionsOf lists the known versions of a job, newest first, given its current record.
func versionsOf(w *world.World, cur *record.Job) []index.Version {
	all := []index.Version{{Job: cur}}
	for _, v := range w.Index.Versions.Of[cur.Spec.Name] {
		if v.ETag != cur.ETag {
			all = append(all, v)
		}
	}

	// The current record embeds the previous version. Add it if the history does not have it.
	if prev := cur.Previous; prev != nil && !slices.ContainsFunc(all, func(v index.Version) bool { return v.ETag == prev.ETag }) {
		old := &record.Job{Spec: prev.Spec(), UpdatedAt: prev.UpdatedAt, ETag: prev.ETag, Hash: prev.Template}
		old.Stamp.Major = uint64(prev.CreatedAt.UnixMilli())
		old.Stamp.Minor = prev.Generation
		all = append(all, index.Version{Job: old})
	}

	slices.SortStableFunc(all, func(a, b index.Version) int { return b.Stamp.Compare(a.Stamp) })
	return all
}

// specWithHash returns the spec of the job version with the given template hash. It falls back to the current spec if no such version is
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

// rollbackFrom searches the newer versions of a job for the rollback that undid the given version. It returns nil if there is none.
func rollbackFrom(newer []index.Version, v index.Version) *record.Rollback {
	for _, n := range newer {
		if n.Rollback != nil && n.Rollback.From == v.Version() && n.Incarnation() == v.Incarnation() {
			return n.Rollback
		}
	}
	return nil
}

// changedFields returns the names of the fields that differ between two versions of a job.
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
