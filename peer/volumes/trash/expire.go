package trash

import (
	"context"
	"path/filepath"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// This file decides whether data can be kept, and erases entries when they expire.

const (
	day               = 24 * time.Hour
	snapshotRetention = 8 * day  // the longest that a copy keeps a snapshot
	missingRetention  = 30 * day // how long a record waits for its disk to be mounted again

	checkEvery = 10 * time.Second
	saveEvery  = time.Hour // a crash prolongs an entry's life by at most this
)

// Remaining returns how much longer agents have to run until the entry expires.
func (e Entry) Remaining() time.Duration {
	if e.Kind == api.DeletedKindSnapshots {
		return snapshotRetention - e.Age
	}
	return day - e.Age
}

// WhyFinal tells users why the data of a volume cannot be kept. It returns "" if it can. On a low disk it measures dirs, which have that
// data, and fails if ctx ends before the answer is known.
func (b *Bin) WhyFinal(ctx context.Context, files runtime.VolumeFiles, dirs []string) (string, error) {
	records, err := b.cfg.Room(filepath.Dir(b.cfg.Dir))
	if err == nil && records.Size > 0 && records.Free == 0 {
		return "the disk of the node's data directory is full", nil
	}
	if !onSameDisk(filepath.Dir(files.Dir), diskOf(files)) {
		return "the volume has its own file system", nil
	}

	room, _ := b.cfg.Room(diskOf(files)) // a disk that cannot be measured does not count as low
	if !isLow(room) {
		return "", nil
	}

	// Earlier entries may give way, and small data may stay. Data that exceeds the allowance is large whatever its exact size.
	earlier := b.ReserveAt(diskOf(files)).entries(ctx)
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	size, err := paths.DiskUsageUpTo(ctx, smallAllowance(room), dirs...)
	if !wouldKeep(earlier, size, room) {
		return "the disk is low on space", nil
	}
	return "", err
}

// FitsDuplicate reports whether a second copy of a directory is known to fit on its disk, and would not be evicted at once.
func (b *Bin) FitsDuplicate(ctx context.Context, dir string) bool {
	room, err := b.cfg.Room(dir)
	if err != nil {
		return false
	}
	fits := func(size int64) bool {
		after := room
		after.Free -= size
		return wouldKeep(nil, api.Bytes(size), after)
	}
	if fits(room.Size - room.Free) { // everything on the disk would fit, so spare the walk
		return true
	}

	size, err := paths.DiskUsage(ctx, dir)
	return err == nil && fits(int64(size))
}

// Run erases entries when they are due, until ctx is done. It does not wake up while the bin is empty.
func (b *Bin) Run(ctx context.Context) {
	defer b.saveAges()

	savedAt := time.Now()
	var locatedAt time.Time
	for ctx.Err() == nil {
		var next <-chan time.Time
		if !b.isEmpty() {
			next = time.After(timing.OnGrid(checkEvery))
		}
		select {
		case <-ctx.Done():
		case <-b.added:
		case <-next:
		}

		if time.Since(locatedAt) >= locateEvery && ctx.Err() == nil {
			locatedAt = time.Now()
			b.Locate(ctx)
		}
		if time.Since(savedAt) >= saveEvery {
			savedAt = time.Now()
			b.saveAges()
		}
		if ctx.Err() == nil {
			b.sweep(ctx)
		}
	}
}

// saveAges stores how long agents have run since each deletion.
func (b *Bin) saveAges() {
	for _, entry := range b.all() {
		b.logFailure(entry, b.Use(entry.Name, b.Save))
	}
}

// sweep erases the entries that are due, and measures new ones.
func (b *Bin) sweep(ctx context.Context) {
	for _, entry := range b.all() {
		isDue := entry.Remaining() <= 0 || entry.isEmpty() // a crash can leave staged data
		if !mayExist(entry.Dir) {
			isDue = mayExist(entry.Dir+erasingSuffix) || entry.Age > missingRetention
		}
		if isDue {
			b.logFailure(entry, b.Purge(erase.Expired, entry.Name))
		}
	}

	relieved := map[string]bool{}
	for _, entry := range b.all() {
		if parent := filepath.Dir(entry.Dir); !relieved[parent] {
			relieved[parent] = true
			b.ReserveAt(parent).relieve(ctx)
		}
	}
	for _, entry := range b.List() {
		b.measure(ctx, entry)
	}
}

// measure returns the disk space of an entry, and remembers it.
func (b *Bin) measure(ctx context.Context, entry Entry) api.Bytes {
	if entry.Size > 0 {
		return entry.Size
	}
	size, _ := paths.DiskUsage(ctx, entry.Dir) // a partial sum still is space that erasing frees

	b.mu.Lock()
	defer b.mu.Unlock()
	if t := b.entries[entry.Name]; t != nil && !t.busy && ctx.Err() == nil {
		t.entry.Size = max(size, 1)
	}
	return size
}
