package index

import (
	"encoding/json"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// Limits of what a node remembers of earlier versions of jobs.
const (
	versionsKept   = 16       // of one job
	versionsAll    = 16384    // of all
	versionsMemory = 16 << 20 // bytes of their specifications
)

// versions are the versions of jobs that this node saw replaced. The disk has them too, except those
// of jobs that were removed, see [core.Core.Replaced]. When there are too many, the oldest are forgotten
// first.
type versions struct {
	Of      map[string][]Version // by job, oldest first; the lists never change
	order   []string             // the job of each version, oldest first
	bytes   int
	Changed map[string]bool // jobs whose lists are not on disk yet
	owned   Owned
}

type Version struct {
	*record.Job
	Void bool // it lost to a write made at the same time
	Gone bool // its job was removed after it
	size int
}

// add remembers that won took the place of old.
func (v *versions) add(old, won *record.Job) {
	if old == nil || old.Removed || won.UserStamp() == old.UserStamp() { // no user wrote anything
		return
	}
	slim := *old
	slim.Previous, slim.Keys = nil, record.Signatures(old.Keys)
	v.Append(Version{Job: &slim, Void: record.Conflicting(old, won)})
	if won.Removed || won.Incarnation() != old.Incarnation() && !won.Follows(old) {
		name := old.Spec.Name
		all := slices.Clone(v.Of[name])
		for i := range all {
			all[i].Gone = true
		}
		Own(v.owned, &v.Of)[name] = all
	}
}

// Append adds the latest version of a job.
func (v *versions) Append(last Version) {
	b, _ := json.Marshal(last.Spec) // plain values: cannot fail
	last.size = len(b)
	name := last.Spec.Name
	Own(v.owned, &v.Of)[name] = append(v.Of[name], last)
	v.order, v.bytes = append(v.order, name), v.bytes+last.size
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
