package index

import (
	"bytes"
	"compress/flate"
	"encoding/json"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A removed job stays in the table for a day, and is rarely read again. Once its tasks have ended, the index archives it: its tombstone,
// slots and earlier versions are compressed to a tenth of their size. A lookup by name still finds them, but decodes them each time, so
// work that repeats must not look them up. Iterations skip them. Any change to the job's records takes it out of the archive.

const (
	archiveAfter      = 5 * time.Minute // since the last change of a job or its slots
	maxArchivedSlots  = 16              // of one job, since a lookup of one slot decodes them all
	maxArchivedAtOnce = 20              // limits the time under the core's lock
)

// An archivedJob is a removed job in compressed form. It never changes.
type archivedJob struct {
	packed     []byte     // a packedJob as JSON, deflated
	dictionary []byte     // see [Index.dictionary]
	batch      *PastBatch // nil for a service
	hasUploads bool       // a version may use an uploaded directory

	// Fields of the tombstone that its record lacks.
	count     *record.Count
	schedule  record.Schedule
	nextRunAt time.Time
}

// A PastBatch is what the rules of the queue need to know of an archived batch job.
type PastBatch struct {
	Project            string
	Queued             bool  // the job counts for its project's turn in the queue
	LastStart, LastEnd int64 // of its tasks, in Unix ms
}

type packedJob struct {
	Versions []packedVersion // the tombstone, and then the earlier versions
	Slots    []packedSlot
}

type packedVersion struct {
	Job          *record.Job
	Stamp        gossip.Stamp
	ETag         string
	LostConflict bool
}

type packedSlot struct {
	Task   *record.Assignment
	Key    record.SlotKey
	Stamp  gossip.Stamp
	SeenAt time.Time
}

// An unpackedJob has what a [packedJob] has, decoded.
type unpackedJob struct {
	tombstone *record.Job
	versions  []Version
	slots     map[record.SlotKey]*record.Assignment
}

// Archive archives those of the named jobs that are due, and reports whether there were any. Cursors report no change for them.
func (x *Index) Archive(names []string, now time.Time, isQueued func(*api.Job) bool) bool {
	due := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !x.mayArchive(name, now) })
	if len(due) == 0 {
		return false
	}

	if x.dictionary == nil {
		x.dictionary = x.pack(due[0])
	}

	// Errors in writing are found by reading the result back.
	deflater, _ := flate.NewWriterDict(nil, flate.DefaultCompression, x.dictionary)
	for _, name := range due[:min(len(due), maxArchivedAtOnce)] {
		packed := x.pack(name)
		var deflated bytes.Buffer
		deflater.Reset(&deflated)
		_, _ = deflater.Write(packed)
		_ = deflater.Close()

		job := x.Job(name)
		archived := &archivedJob{dictionary: x.dictionary, count: job.Count, schedule: job.Schedule, nextRunAt: job.NextRunAt}
		archived.packed = bytes.Clone(deflated.Bytes()) // the buffer has spare capacity
		archived.hasUploads = bytes.Contains(packed, []byte(api.FilesImage))
		if archived.unpack().tombstone == nil {
			continue // what cannot be read back stays decoded
		}

		batch := PastBatch{Project: job.Spec.Project(), Queued: isQueued(&job.Spec)}
		for key, task := range x.Slots.Get(name) {
			batch.LastStart = max(batch.LastStart, task.AcceptedAt.UnixMilli())
			batch.LastEnd = max(batch.LastEnd, task.FinishedAt.UnixMilli())
			x.updateSlotCounts(name, task, nil)
			x.deleteSlot(key)
		}
		if job.Lifecycle().Batch {
			archived.batch = new(batch)
		}

		for range x.Versions.ByJob[name] {
			x.Versions.dropOldest(name)
		}
		for _, used := range job.Keys {
			Writable(x.Owned, &x.archivedKeys)[used.Key] = name
		}
		x.storeJob(name, nil)
		x.archive.Set(name, archived)
	}

	x.linkArchive()
	return true
}

// mayArchive reports whether the named job is removed and at rest, and not yet archived.
func (x *Index) mayArchive(name string, now time.Time) bool {
	if !x.Jobs.Has(name) || !x.CanRead(name) {
		return false
	}

	job, slots := x.Job(name), x.Slots.Get(name)
	if !job.Removed || job.UnknownField != "" || len(slots) > maxArchivedSlots {
		return false
	}
	for _, task := range slots {
		if !task.State.Final() || now.Sub(task.SeenAt) < archiveAfter {
			return false
		}
	}
	return now.Sub(job.UpdatedAt) >= archiveAfter
}

// unarchive takes the named job out of the archive, if it is there.
func (x *Index) unarchive(name string) {
	job := x.archive.Get(name).unpack()
	if job.tombstone == nil {
		return
	}
	x.archive.Delete(name)
	x.linkArchive()

	x.storeJob(name, job.tombstone)
	for _, used := range job.tombstone.Keys {
		delete(Writable(x.Owned, &x.archivedKeys), used.Key)
	}
	for key, task := range job.slots {
		x.setSlot(key, task)
	}
	for _, version := range job.versions {
		x.Versions.Append(version)
	}
}

// linkArchive makes lookups in Jobs and Slots fall back to the archive as it is now. Snapshots keep theirs.
func (x *Index) linkArchive() {
	archive := x.archive
	x.Jobs.fallback = new(func(name string) *record.Job { return archive.Get(name).unpack().tombstone })
	x.Slots.fallback = new(func(name string) map[record.SlotKey]*record.Assignment { return archive.Get(name).unpack().slots })
}

// IsArchived reports whether the named job is archived, without decoding it.
func (x *Index) IsArchived(name string) bool { return x.archive.Has(name) }

// VersionsOf returns the earlier versions of a job, oldest first, even if it is archived.
func (x *Index) VersionsOf(name string) []Version {
	if x.IsArchived(name) {
		return x.archive.Get(name).unpack().versions
	}
	return x.Versions.ByJob[name]
}

// PastBatches lists the archived batch jobs.
func (x *Index) PastBatches() (batches []*PastBatch) {
	for archived := range x.archive.Values() {
		if archived.batch != nil {
			batches = append(batches, archived.batch)
		}
	}
	return batches
}

// WithArchived returns a read-only copy of the index in which Jobs and Slots have all archived jobs, decoded.
func (x *Index) WithArchived() *Index {
	whole := *x
	for name, archived := range x.archive.All() {
		job := archived.unpack()
		whole.Jobs.Set(name, job.tombstone)
		whole.Slots.Set(name, job.slots)
	}
	return &whole
}

// pack returns the named job as the JSON of a [packedJob], or nil if it cannot be encoded.
func (x *Index) pack(name string) []byte {
	var packed packedJob
	for _, version := range append([]Version{{Job: x.Job(name)}}, x.Versions.ByJob[name]...) {
		packed.Versions = append(packed.Versions, packedVersion{version.Job, version.Stamp, version.ETag, version.LostConflict})
	}
	for key, task := range x.Slots.Get(name) {
		packed.Slots = append(packed.Slots, packedSlot{task, key, task.Stamp, task.SeenAt})
	}

	encoded, _ := json.Marshal(packed)
	return encoded
}

// unpack decodes an archived job. The result is zero if a is nil or unreadable.
func (a *archivedJob) unpack() unpackedJob {
	if a == nil {
		return unpackedJob{}
	}

	var packed packedJob
	inflater := flate.NewReaderDict(bytes.NewReader(a.packed), a.dictionary)
	if json.NewDecoder(inflater).Decode(&packed) != nil {
		return unpackedJob{}
	}

	var versions []Version
	for _, saved := range packed.Versions {
		saved.Job.Spec = saved.Job.Spec.Spec() // normalize, as record.DecodeJob does
		saved.Job.Stamp = saved.Stamp
		saved.Job.ETag = saved.ETag
		versions = append(versions, Version{Job: saved.Job, LostConflict: saved.LostConflict, JobGone: true})
	}

	job := unpackedJob{tombstone: versions[0].Job, versions: versions[1:], slots: map[record.SlotKey]*record.Assignment{}}
	job.tombstone.Removed = true
	job.tombstone.Count = a.count
	job.tombstone.Schedule = a.schedule
	job.tombstone.NextRunAt = a.nextRunAt

	for _, saved := range packed.Slots {
		saved.Task.Key = saved.Key
		saved.Task.Stamp = saved.Stamp
		saved.Task.SeenAt = saved.SeenAt
		job.slots[saved.Key] = saved.Task
	}
	return job
}
