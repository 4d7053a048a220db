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

// ChangedHistories returns the names of the jobs whose earlier versions have changed since the last call, sorted. The caller has
// to write them to disk, or to delete them if there are none.
func (t *Table) ChangedHistories() []string {
	changed := t.index.Versions.Changed
	t.index.Versions.Changed = map[string]bool{}
	return slices.Sorted(maps.Keys(changed))
}

// History returns the earlier versions of a job that are to be kept on disk. Those of removed jobs are left out, since their variables
// may be secret.
func (t *Table) History(job string) index.Replaced {
	return slices.DeleteFunc(slices.Clone(t.index.Versions.Of[job]), func(v index.Version) bool { return v.Gone })
}

// LoadHistory reads b, the file with the earlier versions of a job. It is called at start, after [Table.Load] has loaded the job. It
// reports whether the file is still needed: not if the job is gone, or if the file is of another cluster. It skips versions that it
// cannot read, and says so in the error.
func (t *Table) LoadHistory(job string, b []byte) (needed bool, err error) {
	if !t.index.CanRead(job) {
		return true, nil // a later release wrote the job, and can read the file too
	}

	cur := t.index.Jobs[job]
	if cur == nil || cur.Removed {
		return cur == nil && t.loss != nil, nil // the file may be all that is left of the job
	}

	var f index.ReplacedFile
	if err := wire.Unmarshal(b, &f); err != nil {
		return false, err
	}
	if f.Cluster != t.cfg.ClusterID {
		return false, nil
	}

	for _, line := range f.Versions {
		j, bad := record.ReadJob(line.Record)
		if bad == nil && j.Spec.Name != job {
			bad = fmt.Errorf("the entry belongs to job %.80q", j.Spec.Name)
		}
		if bad != nil {
			err = errors.Join(err, fmt.Errorf("version %d: %w", line.Stamp.Minor, bad))
			continue
		}

		if line.ETag == cur.ETag { // the table lost the write that followed
			continue
		}
		j.Spec = j.Spec.Spec()
		j.Stamp = line.Stamp
		j.ETag = line.ETag
		t.index.Versions.Append(index.Version{Job: j, Void: line.Void})
	}

	delete(t.index.Versions.Changed, job)
	return true, err
}
