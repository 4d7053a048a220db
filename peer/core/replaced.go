package core

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// ReplacedOf returns the names of the jobs whose earlier versions have changed since the last call,
// sorted. The caller has to write them to disk, or to delete them if there are none.
func (c *Core) ReplacedOf() []string {
	changed := c.index.Versions.Changed
	c.index.Versions.Changed = map[string]bool{}
	return slices.Sorted(maps.Keys(changed))
}

// Replaced returns the earlier versions of a job for the disk. Those of jobs that were removed are not
// among them, since their variables may be secret.
func (c *Core) Replaced(job string) index.Replaced {
	return slices.DeleteFunc(slices.Clone(c.index.Versions.Of[job]), func(v index.Version) bool { return v.Gone })
}

// LoadReplaced reads the file of a job, after the job itself was loaded and before anything else
// happens. It reports whether the file is still needed: not if the job is gone, or if the file is of
// another cluster. It leaves out what it cannot read, and says so in the error.
func (c *Core) LoadReplaced(job string, b []byte) (needed bool, err error) {
	if !c.index.CanRead(job) {
		return true, nil // a later release wrote the job, and can read the file too
	}
	cur := c.index.Jobs[job]
	if cur == nil || cur.Removed {
		return cur == nil && c.loss != nil, nil // the file may be all that is left of the job
	}
	var f index.ReplacedFile
	if err := wire.Unmarshal(b, &f); err != nil {
		return false, err
	}
	if f.Cluster != c.cfg.ClusterID {
		return false, nil
	}
	for _, line := range f.Versions {
		j, bad := record.ReadJob(line.Record)
		if bad == nil && j.Spec.Name != job {
			bad = fmt.Errorf("it names job %.80q", j.Spec.Name)
		}
		if bad != nil {
			err = errors.Join(err, fmt.Errorf("generation %d: %w", line.Stamp.Minor, bad))
			continue
		}
		if line.ETag == cur.ETag { // the table lost the write that followed
			continue
		}
		j.Spec, j.Stamp, j.ETag = j.Spec.Spec(), line.Stamp, line.ETag
		c.index.Versions.Append(index.Version{Job: j, Void: line.Void})
	}
	delete(c.index.Versions.Changed, job)
	return true, err
}
