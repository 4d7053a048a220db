package index

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Limits of what a node remembers of earlier versions of jobs.
const (
	versionsKept   = 16       // versions of one job
	versionsAll    = 16384    // versions of all jobs together
	versionsMemory = 16 << 20 // bytes of their specifications, as JSON
)

// versions has the versions of jobs that this node saw replaced. The disk has them too, except those of jobs that were removed,
// see [core.Table.History]. When there are too many, the oldest are forgotten first.
type versions struct {
	Of      map[string][]Version // the versions by job name, oldest first; elements are never changed in place
	order   []string             // the job name of each version, oldest first
	bytes   int                  // the size of all specifications
	Changed map[string]bool      // the jobs whose lists have changed since they were last saved
	owned   Owned
}

// A Version is an earlier version of a job, which a later one has replaced.
type Version struct {
	*record.Job
	Void bool // the version lost to a concurrent write
	Gone bool // the job was removed, or recreated, after this version
	size int  // bytes of the specification, as JSON
}

// add appends a replaced job version to the history. Replacements made by the job's schedule are not recorded.
func (v *versions) add(old, successor *record.Job) {
	if old == nil || old.Removed || successor.UserStamp() == old.UserStamp() { // no user wrote anything
		return
	}

	slim := *old
	slim.Previous, slim.Keys = nil, record.Signatures(old.Keys)
	v.Append(Version{Job: &slim, Void: record.Conflicting(old, successor)})

	// If the job was removed or recreated, its whole history belongs to a job that is gone.
	if successor.Removed || successor.Incarnation() != old.Incarnation() && !successor.Follows(old) {
		name := old.Spec.Name
		all := slices.Clone(v.Of[name])
		for i := range all {
			all[i].Gone = true
		}
		Own(v.owned, &v.Of)[name] = all
	}
}

// Append adds a version to the end of its job's history, and evicts the oldest versions that exceed the limits.
func (v *versions) Append(version Version) {
	b, _ := json.Marshal(version.Spec) // plain values: cannot fail
	version.size = len(b)
	name := version.Spec.Name
	Own(v.owned, &v.Of)[name] = append(v.Of[name], version)
	v.order, v.bytes = append(v.order, name), v.bytes+version.size
	v.Changed[name] = true
	if len(v.Of[name]) > versionsKept {
		v.drop(slices.Index(v.order, name))
	}

	for len(v.order) > versionsAll || v.bytes > versionsMemory {
		v.drop(0)
	}
}

// drop forgets the version at order[i], the oldest of its job.
func (v *versions) drop(i int) {
	name := v.order[i]
	v.Changed[name] = true
	v.bytes -= v.Of[name][0].size
	of := Own(v.owned, &v.Of)
	of[name], v.order = of[name][1:], slices.Delete(v.order, i, i+1)
	if len(of[name]) == 0 {
		delete(of, name)
	}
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
	f := ReplacedFile{Cluster: cluster}
	for _, v := range r {
		b, err := json.Marshal(v.Job)
		if err != nil {
			return nil, fmt.Errorf("encode version %d of job %s: %w", v.Version(), v.Spec.Name, err)
		}
		f.Versions = append(f.Versions, savedVersion{v.Stamp, v.ETag, v.Void, b})
	}
	return json.Marshal(f)
}
