package status

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// History returns the API representation of the job's known versions, newest first.
func History(w *world.World, job *record.Job) []api.Generation {
	versions := versionsOf(w, job)
	history := make([]api.Generation, 0, len(versions))
	for i, version := range versions {
		newer := versions[:i]
		older := versions[i+1:]

		entry := toHistoryEntry(w, version)
		entry.State, entry.Reason = versionState(job, version, newer)
		if entry.State == "replaced" {
			entry.Unproven = wasReplacedBeforeWorking(job, versions, i)
		}

		// A version that was created by a rollback shows the cause of that rollback.
		if rollback := version.Rollback; rollback != nil {
			entry.Reason = fmt.Sprintf("version %d failed: %s", rollback.From, rollback.Why)
		}
		if len(older) > 0 {
			entry.Changed = changedFields(older[0].Job, version.Job)
		}
		history = append(history, entry)
	}
	return history
}

// toHistoryEntry returns a history entry with the fields that do not depend on other versions of the job.
func toHistoryEntry(w *world.World, version index.Version) api.Generation {
	spec := version.PublicSpec()
	writer := record.WriterID(version.Stamp)
	return api.Generation{
		Generation: spec.Generation,
		ETag:       spec.ETag,
		ID:         spec.ID,
		Time:       spec.UpdatedAt,
		Image:      spec.Image,
		Digest:     spec.Digest,
		Replicas:   spec.Replicas,
		Changed:    []string{},
		Writer:     writer,
		WriterName: w.NameOf(writer),
		Token:      version.TokenName(),
	}
}

// versionState returns the state that the history shows for a job version. For a failed version, it also returns the
// cause.
func versionState(current *record.Job, version index.Version, newer []index.Version) (state, cause string) {
	if version.Job == current {
		return "current", ""
	}
	if version.LostConflict {
		return "void", ""
	}
	if rollback := rollbackFrom(newer, version); rollback != nil {
		return "failed", rollback.Why
	}
	if version.Spec.Update.Canary > 0 {
		return "canary", ""
	}
	return "replaced", ""
}

// ignoreRestarts is the restart count to pass to [api.Job.TemplateHash] in order to compare only the specs.
const ignoreRestarts = 0

// wasReplacedBeforeWorking reports whether versions[i] was replaced before any task ran well with it. The versions are
// sorted newest first.
func wasReplacedBeforeWorking(job *record.Job, versions []index.Version, i int) bool {
	lastWorking := slices.IndexFunc(versions, func(version index.Version) bool { return isLastWorking(job, version) })
	if lastWorking < 0 {
		return false
	}
	if i >= lastWorking {
		return false // only versions newer than the last working one are in doubt
	}

	// A version with the same task template as the last working or the current version is not in doubt either.
	template := versions[i].Spec.TemplateHash(ignoreRestarts)
	workingTemplate := versions[lastWorking].Spec.TemplateHash(ignoreRestarts)
	return template != workingTemplate && template != job.Spec.TemplateHash(ignoreRestarts)
}

// isLastWorking reports whether the version is the one that a rollback restored, or else the job's previous version.
func isLastWorking(job *record.Job, version index.Version) bool {
	if job.Rollback != nil {
		return version.Job != job && version.Hash == job.Hash
	}
	return job.Previous != nil && version.ETag == job.Previous.ETag
}

// Version returns the job version identified by an ETag or a generation number, or nil if no such version is known.
func Version(w *world.World, job *record.Job, ref string) *api.Job {
	for _, version := range versionsOf(w, job) {
		if !matchesVersion(ref, version) {
			continue
		}

		spec := version.PublicSpec()
		if version.Job != job {
			spec.Update.Canary = 0 // a rollback to an older version must not pause at canaries
		}
		return spec
	}
	return nil
}

// matchesVersion reports whether ref is the version's ETag or generation number. A void version matches only by ETag.
func matchesVersion(ref string, version index.Version) bool {
	if ref == version.ETag {
		return true
	}
	return !version.LostConflict && ref == strconv.FormatUint(version.Version(), 10)
}

// versionsOf lists the known versions of a job, newest first, given its current record.
func versionsOf(w *world.World, current *record.Job) []index.Version {
	versions := []index.Version{{Job: current}}
	for _, version := range w.Index.VersionsOf(current.Spec.Name) {
		if version.ETag != current.ETag {
			versions = append(versions, version)
		}
	}

	// The current record embeds the previous version. Add it if the history does not have it.
	if previous := current.Previous; previous != nil {
		isPrevious := func(version index.Version) bool { return version.ETag == previous.ETag }
		if !slices.ContainsFunc(versions, isPrevious) {
			versions = append(versions, versionFromSpec(previous))
		}
	}

	// The current version stays first, although a minority's lost versions can have higher numbers.
	slices.SortStableFunc(versions[1:], func(a, b index.Version) int {
		return cmp.Or(cmp.Compare(b.Incarnation(), a.Incarnation()), cmp.Compare(b.Version(), a.Version()), b.Stamp.Compare(a.Stamp))
	})
	return versions
}

// versionFromSpec rebuilds a job version from its API representation.
func versionFromSpec(spec *api.Job) index.Version {
	job := &record.Job{Spec: spec.Spec(), UpdatedAt: spec.UpdatedAt, ETag: spec.ETag, Hash: spec.Template}
	job.Stamp.Major = uint64(spec.CreatedAt.UnixMilli())
	job.Stamp.Minor = spec.Generation
	return index.Version{Job: job}
}

// specWithHash returns the spec of the job version with the given template hash. It falls back to the current spec if
// no such version is known.
func specWithHash(w *world.World, job *record.Job, hash string) api.Job {
	if job.Removed {
		return job.Spec
	}

	for _, version := range versionsOf(w, job) {
		if version.Hash == hash {
			return version.Spec
		}
	}
	return job.Spec
}

// rollbackFrom searches the newer versions of a job for the rollback that undid the given version. It returns nil if
// there is none.
func rollbackFrom(newer []index.Version, version index.Version) *record.Rollback {
	for _, candidate := range newer {
		rollback := candidate.Rollback
		if rollback == nil {
			continue
		}
		if rollback.From == version.Version() && candidate.Incarnation() == version.Incarnation() {
			return rollback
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
