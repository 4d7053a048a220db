package index

import (
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/record"
)

const (
	// keptChanges is how many changes a reader may fall behind before it has to read all jobs again.
	keptChanges = 4096

	// The audit yields each job once per auditPeriod, but at most one job per auditGap. Its cost is
	// therefore bounded, and a round takes longer in a large table.
	auditPeriod = 10 * time.Second
	auditGap    = 50 * time.Millisecond
)

// A changeLog has the job names of the latest changes. Its list is only appended to, so a copy of
// the log is a snapshot.
type changeLog struct {
	source *Index   // the index that writes the log; only compared
	names  []string // oldest first
	total  int64    // the number of changes so far, including those that have left names
}

func (l *changeLog) add(name string) {
	if len(l.names) >= 2*keptChanges {
		l.names = l.names[keptChanges:]
	}
	l.names = append(l.names, name)
	l.total++
}

// changesBetween returns the changes between two snapshots of a log, whichever of them is older. It
// returns false if the changes are unknown.
func changesBetween(older, newer changeLog) ([]string, bool) {
	if older.total > newer.total {
		older, newer = newer, older
	}

	start := int64(len(newer.names)) - (newer.total - older.total)
	if older.source != newer.source || start < 0 {
		return nil, false
	}
	return newer.names[start:], true
}

// Touch tells every [Cursor] that a job has changed. The index calls it for records, and the core
// for state outside the table, such as containers. It must not be called on a snapshot.
func (x *Index) Touch(name string) {
	for _, member := range x.networkGroup(name) {
		x.changes.add(member)
	}
}

// networkGroup returns the named job and all jobs that share its network namespace. These depend
// on each other's records and nodes, so readers examine them together.
func (x *Index) networkGroup(name string) []string {
	group := []string{name}
	for i := 0; i < len(group); i++ {
		related := x.Sidecars[group[i]]
		if job := x.Job(group[i]); job != nil && job.Spec.NetworkOf() != "" {
			related = append(slices.Clip(related), job.Spec.NetworkOf())
		}
		for _, other := range related {
			if !slices.Contains(group, other) {
				group = append(group, other)
			}
		}
	}
	return group
}

// touchDependents marks the jobs that depend on a record as changed. The key is parsed.
func (x *Index) touchDependents(prefix string, key any) {
	switch key := key.(type) {
	case record.PinKey:
		x.Touch(key.Job)
	case record.DismissalKey:
		if !key.IsAboutNode() && !key.IsAboutVolume() {
			x.Touch(key.Name)
		}
	case record.VolumeKey:
		x.touchAll(x.jobsThatMayUse(key.Name))
	case record.DeployedKey:
		x.touchAll(x.Find(BySecret, key.Secret))
	case string:
		if prefix == record.SecretKind.Prefix {
			x.touchAll(x.Find(BySecret, key))
		}
	}
}

func (x *Index) touchAll(jobs []*record.Job) {
	for _, job := range jobs {
		x.Touch(job.Spec.Name)
	}
}

// A Cursor tells one reader which jobs to examine. A job changes with its record, slots, pins,
// anonymous volumes, run history, dismissals, secrets and volumes, and with [Index.Touch]. A reader
// that depends on anything else, such as the time, adds jobs with [Cursor.Keep]. For changes of
// nodes, world.JobWatch does so.
//
// The zero value is a new reader. A Cursor only reads the index, so it works on snapshots too. It
// is not safe for concurrent use.
type Cursor struct {
	seen changeLog
	kept map[string]bool

	auditedAt   time.Time
	lastAudited string
}

// Next returns the sorted names of the jobs that have changed or were kept since the last call. It
// adds a few others in turn as an audit, so that a missed change only causes a delay. A name may
// belong to a removed or unknown job.
//
// If the reader is new or has fallen too far behind, all is true and every job is listed. The
// reader must then discard what it has cached, since jobs may have left the table.
func (c *Cursor) Next(x *Index, now time.Time) (names []string, all bool) {
	changed, known := changesBetween(c.seen, x.changes)
	c.seen = x.changes

	if known {
		names = append(c.audit(x, now), changed...)
	} else {
		names = slices.Collect(x.Jobs.Keys())
		names = slices.AppendSeq(names, x.Slots.Keys())
		names = slices.AppendSeq(names, x.Runs.Keys())
		names = slices.AppendSeq(names, maps.Keys(x.UnreadableJobs))
		c.auditedAt = now
	}

	for name := range c.kept {
		names = append(names, x.networkGroup(name)...)
	}
	c.kept = nil

	slices.Sort(names)
	return slices.Compact(names), !known
}

// Keep makes the next call of [Cursor.Next] return the named jobs and those that share their
// network namespace, even if they do not change.
func (c *Cursor) Keep(names ...string) {
	if c.kept == nil {
		c.kept = map[string]bool{}
	}
	for _, name := range names {
		c.kept[name] = true
	}
}

// Reset makes the next call of [Cursor.Next] return all jobs.
func (c *Cursor) Reset() { c.seen = changeLog{} }

// audit returns the jobs whose turn has come since the last call.
func (c *Cursor) audit(x *Index, now time.Time) (names []string) {
	elapsed := now.Sub(c.auditedAt)
	if elapsed < 0 || x.Jobs.Len() == 0 {
		c.auditedAt = now
		return nil
	}

	// A long pause must not cause a burst of work.
	elapsed = min(elapsed, auditPeriod)
	gap := max(auditGap, auditPeriod/time.Duration(x.Jobs.Len()))
	c.auditedAt = now.Add(-(elapsed % gap))

	for range int(elapsed / gap) {
		c.lastAudited = x.Jobs.keyAfter(c.lastAudited)
		names = append(names, c.lastAudited)
	}
	return names
}
