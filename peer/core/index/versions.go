package index

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Limits of what a node remembers of earlier versions of jobs.
const (
	maxVersionsPerJob = 16       // versions of one job
	maxVersionsTotal  = 16384    // versions of all jobs together
	maxVersionBytes   = 16 << 20 // bytes of their specifications, as JSON
)

// versions has the versions of jobs that this node saw replaced. The disk has them too, except those of jobs that were removed,
// see [core.Table.History]. When there are too many, the oldest are forgotten first.
type versions struct {
	ByJob   map[string][]Version // the versions by job name, oldest first; elements are never changed in place
	order   []string             // the job name of each version, oldest first
	bytes   int                  // the size of all specifications
	Changed map[string]bool      // the jobs whose lists have changed since they were last saved
	owned   Owned
}

// A Version is an earlier version of a job, which a later one has replaced.
type Version struct {
	*record.Job
	LostConflict bool // the version lost to a concurrent write
	JobGone      bool // the job was removed, or recreated, after this version
	size         int  // bytes of the specification, as JSON
}

// add appends a replaced job version to the history.
func (v *versions) add(old, successor *record.Job) {
	lostConflict := record.Conflicting(old, successor)
	if old == nil || old.Removed && !lostConflict {
		return
	}
	if successor.UserStamp() == old.UserStamp() {
		return // the job's schedule made the change, not a user
	}
	if isRewrittenTwice(old, successor) {
		return
	}

	// The history needs neither the previous spec nor the older idempotency keys.
	trimmed := *old
	trimmed.Previous = nil
	trimmed.Keys = record.KeysForHistory(old.Keys)
	trimmed.Seal()
	if lostConflict {
		v.markConflicts(successor)
	}
	v.Append(Version{Job: &trimmed, LostConflict: lostConflict})

	recreated := successor.Incarnation() != old.Incarnation() && !successor.DerivesFrom(old)
	if successor.Removed || recreated {
		v.markGone(old.Spec.Name)
	}
}

// isRewrittenTwice reports whether two nodes have reinstated the same version of a job, so that only the writers differ.
func isRewrittenTwice(a, b *record.Job) bool {
	stamp := a.Stamp
	stamp.Writer = b.Stamp.Writer
	return stamp == b.Stamp && a.UpdatedAt.Equal(b.UpdatedAt) && strings.HasPrefix(b.Stamp.Writer, record.AutoWriter)
}

// markConflicts marks the earlier versions that the winner of a conflict has overwritten too. The
// losing side of a partition may have written several.
func (v *versions) markConflicts(winner *record.Job) {
	name := winner.Spec.Name
	history := slices.Clone(v.ByJob[name])
	for i, version := range history {
		if version.Incarnation() == winner.Incarnation() && record.Conflicting(version.Job, winner) {
			history[i].LostConflict = true
		}
	}

	byJob := Writable(v.owned, &v.ByJob)
	byJob[name] = history
}

// markGone marks all versions in a job's history as belonging to a job that no longer exists.
func (v *versions) markGone(name string) {
	history := slices.Clone(v.ByJob[name])
	for i := range history {
		history[i].JobGone = true
	}

	byJob := Writable(v.owned, &v.ByJob)
	byJob[name] = history
}

// Append adds a version to the end of its job's history, and evicts the oldest versions that exceed the limits.
func (v *versions) Append(version Version) {
	encoded, _ := json.Marshal(version.Spec) // plain values: cannot fail
	version.size = len(encoded)

	name := version.Spec.Name
	byJob := Writable(v.owned, &v.ByJob)
	byJob[name] = append(byJob[name], version)
	v.order = append(v.order, name)
	v.bytes += version.size
	v.Changed[name] = true

	// Enforce the limit per job, and then the limits for all jobs together.
	if len(byJob[name]) > maxVersionsPerJob {
		v.dropOldest(name)
	}
	for len(v.order) > maxVersionsTotal || v.bytes > maxVersionBytes {
		v.dropOldest(v.order[0])
	}
}

// dropOldest forgets the oldest version of the named job.
func (v *versions) dropOldest(name string) {
	byJob := Writable(v.owned, &v.ByJob)
	oldest := byJob[name][0]
	byJob[name] = byJob[name][1:]
	if len(byJob[name]) == 0 {
		delete(byJob, name)
	}

	i := slices.Index(v.order, name)
	v.order = slices.Delete(v.order, i, i+1)
	v.bytes -= oldest.size
	v.Changed[name] = true
}

// Replaced has the earlier versions of one job, oldest first, to be saved in a file. It never changes.
type Replaced []Version

// ReplacedFile is the content of the file in which a node saves the earlier versions of one job.
type ReplacedFile struct {
	Cluster  string         `json:"cluster"`
	Versions []savedVersion `json:"versions"`
}

// savedVersion is one earlier version of a job in a [ReplacedFile].
type savedVersion struct {
	Stamp  gossip.Stamp    `json:"stamp"`
	ETag   string          `json:"etag"`
	Void   bool            `json:"void,omitempty"` // the version lost to a concurrent write
	Record json.RawMessage `json:"record"`         // a [record.Job]
}

// Encode returns the versions as the JSON of a [ReplacedFile] that belongs to the given cluster.
func (r Replaced) Encode(cluster string) ([]byte, error) {
	file := ReplacedFile{Cluster: cluster}
	for _, version := range r {
		encoded, err := json.Marshal(version.Job)
		if err != nil {
			return nil, fmt.Errorf("cannot encode version %d of job %s: %w", version.Version(), version.Spec.Name, err)
		}
		saved := savedVersion{Stamp: version.Stamp, ETag: version.ETag, Void: version.LostConflict, Record: encoded}
		file.Versions = append(file.Versions, saved)
	}
	return json.Marshal(file)
}
