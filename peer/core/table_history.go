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

// ChangedHistories returns the sorted names of the jobs whose version history has changed since the last call. The caller must write
// each history to disk, or delete its file if the history is empty.
func (t *Table) ChangedHistories() []string {
	changed := t.index.Versions.Changed
	t.index.Versions.Changed = map[string]bool{}
	return slices.Sorted(maps.Keys(changed))
}

// History returns the earlier versions of a job that should be kept on disk. Versions of removed jobs are omitted, because their
// variables may contain secrets.
func (t *Table) History(job string) index.Replaced {
	return slices.DeleteFunc(slices.Clone(t.index.Versions.Of[job]), func(v index.Version) bool { return v.Gone })
}

// LoadHistory loads a job's earlier versions from the contents of its history file. It must be called at startup, after [Table.Load]
// has loaded the job. It reports whether the file is still needed, which is false if the job is gone or the file belongs to another
// cluster. Unreadable versions are skipped and reported in the error.
func (t *Table) LoadHistory(job string, contents []byte) (needed bool, err error) {
	if !t.index.CanRead(job) {
		return true, nil // a later release wrote the job, and can read the file too
	}

	current := t.index.Jobs[job]
	if current == nil || current.Removed {
		return current == nil && t.loss != nil, nil // the file may be all that is left of the job
	}

	var f index.ReplacedFile
	if err := wire.Unmarshal(contents, &f); err != nil {
		return false, err
	}
	if f.Cluster != t.cfg.ClusterID {
		return false, nil
	}

	for _, entry := range f.Versions {
		j, readErr := record.ReadJob(entry.Record)
		if readErr == nil && j.Spec.Name != job {
			readErr = fmt.Errorf("the entry belongs to job %.80q", j.Spec.Name)
		}
		if readErr != nil {
			err = errors.Join(err, fmt.Errorf("version %d: %w", entry.Stamp.Minor, readErr))
			continue
		}

		if entry.ETag == current.ETag { // the table lost the next write, so this version is current again
			continue
		}
		j.Spec = j.Spec.Spec()
		j.Stamp = entry.Stamp
		j.ETag = entry.ETag
		t.index.Versions.Append(index.Version{Job: j, Void: entry.Void})
	}

	delete(t.index.Versions.Changed, job)
	return true, err
}
