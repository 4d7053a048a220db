package core

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Replaced has the earlier versions of a job, oldest first. It never changes.
type Replaced []version

// replacedFile is the content of a job's file.
type replacedFile struct {
	Cluster  string         `json:"cluster"`
	Versions []replacedLine `json:"versions"`
}

type replacedLine struct {
	Stamp  gossip.Stamp    `json:"stamp"`
	ETag   string          `json:"etag"`
	Void   bool            `json:"void,omitempty"` // it lost to a write made at the same time
	Record json.RawMessage `json:"record"`         // a [record.Job]
}

// ReplacedOf returns the names of the jobs whose earlier versions have changed since the last call,
// sorted. The caller has to write them to disk, or to delete them if there are none.
func (c *Core) ReplacedOf() []string {
	changed := c.index.versions.changed
	c.index.versions.changed = map[string]bool{}
	return slices.Sorted(maps.Keys(changed))
}

// Replaced returns the earlier versions of a job for the disk. Those of jobs that were removed are not
// among them, since their variables may be secret.
func (c *Core) Replaced(job string) Replaced {
	return slices.DeleteFunc(slices.Clone(c.index.versions.of[job]), func(v version) bool { return v.gone })
}

// Encode returns the content of the job's file in that cluster.
func (r Replaced) Encode(cluster string) ([]byte, error) {
	f := replacedFile{Cluster: cluster}
	for _, v := range r {
		b, err := json.Marshal(v.Job)
		if err != nil {
			return nil, fmt.Errorf("encode generation %d of job %s: %w", v.Version(), v.Spec.Name, err)
		}
		f.Versions = append(f.Versions, replacedLine{v.Stamp, v.ETag, v.void, b})
	}
	return json.Marshal(f)
}

// LoadReplaced reads the file of a job, after the job itself was loaded and before anything else
// happens. It reports whether the file is still needed: not if the job is gone, or if the file is of
// another cluster. It leaves out what it cannot read, and says so in the error.
func (c *Core) LoadReplaced(job string, b []byte) (needed bool, err error) {
	if !c.index.canRead(job) {
		return true, nil // a later release wrote the job, and can read the file too
	}
	cur := c.index.jobs[job]
	if cur == nil || cur.Removed {
		return cur == nil && c.loss != nil, nil // the file may be all that is left of the job
	}
	var f replacedFile
	if err := wire.Unmarshal(b, &f); err != nil {
		return false, err
	}
	if f.Cluster != c.cfg.Cluster {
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
		c.index.versions.append(version{Job: j, void: line.Void})
	}
	delete(c.index.versions.changed, job)
	return true, err
}
