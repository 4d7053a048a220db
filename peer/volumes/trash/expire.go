package trash

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/disk"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// This file erases entries when they expire, or when their disk space is needed.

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

// isLow reports whether a disk has too little space or too few inodes to keep deleted data.
func isLow(room disk.Room) bool {
	return room.Free < min(room.Size/5, 20<<30) || room.FreeInodes < min(room.Inodes/10, 1<<20)
}

// isLowAt reports whether the disk of a path is known to be low.
func (b *Bin) isLowAt(path string) bool {
	room, err := b.cfg.Room(path)
	return err == nil && isLow(room)
}

// WhyFinal tells users why the data of a volume cannot be kept. It returns "" if it can.
func (b *Bin) WhyFinal(files runtime.VolumeFiles) string {
	records, err := b.cfg.Room(filepath.Dir(b.cfg.Dir))
	switch {
	case err == nil && records.Size > 0 && records.Free == 0:
		return "the disk of the node's data directory is full"
	case b.isLowAt(diskOf(files)):
		return "the disk is low on space"
	case !onSameDisk(filepath.Dir(files.Dir), diskOf(files)):
		return "the volume has its own file system"
	}
	return ""
}

// FitsDuplicate reports whether a second copy of a directory is known to fit on its disk without making that low.
func (b *Bin) FitsDuplicate(ctx context.Context, dir string) bool {
	room, err := b.cfg.Room(dir)
	if err != nil {
		return false
	}
	fits := func(size int64) bool {
		after := room
		after.Free -= size
		return !isLow(after)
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
		isDue := entry.Remaining() <= 0
		if !mayExist(entry.Dir) {
			isDue = mayExist(entry.Dir+erasingSuffix) || entry.Age > missingRetention
		}
		if isDue {
			b.logFailure(entry, b.Purge(erase.Expired, entry.Name))
		}
	}

	for _, entry := range b.all() {
		b.evictIf(entry, b.isLowAt)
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

// evictIf erases an entry before its time if the space of its directory is needed, and reports whether it did.
func (b *Bin) evictIf(entry Entry, isNeeded func(dir string) bool) bool {
	if !isNeeded(entry.Dir) {
		return false
	}

	b.evicting.Lock()
	err := ErrNotFound
	if isNeeded(entry.Dir) { // another eviction may have freed the space
		err = b.Purge(erase.Expired, entry.Name)
	}
	b.evicting.Unlock()

	b.logFailure(entry, err)
	if err == nil {
		b.cfg.Notify(entry.Volume, api.EventVolumePurged,
			fmt.Sprintf("the disk is low on space, so the deleted volume %s was purged ahead of schedule", entry.Name))
	}
	return err == nil
}

// A Reserve is the space that deleted data takes on one disk. Transfers and snapshots count it as free.
type Reserve struct {
	bin *Bin
	dir string
}

// ReserveAt returns the reserve on the disk of a directory.
func (b *Bin) ReserveAt(dir string) Reserve { return Reserve{b, dir} }

func (r Reserve) includes(dir string) bool { return onSameDisk(dir, r.dir) }

// Bytes returns the size of the reserve.
func (r Reserve) Bytes() (total int64) {
	for _, entry := range r.bin.List() {
		if r.includes(entry.Dir) {
			total += int64(r.bin.measure(context.Background(), entry))
		}
	}
	return total
}

// Release erases the oldest entry of the reserve. It returns false if there is none.
func (r Reserve) Release() bool {
	for _, entry := range r.bin.all() {
		if r.bin.evictIf(entry, r.includes) {
			return true
		}
	}
	return false
}

// Relieve erases entries of the reserve, oldest first, while the disk is low. Transfers call it before each write, since they can fill a
// disk between two checks of [Bin.Run].
func (r Reserve) Relieve() {
	if r.bin.isEmpty() || !r.bin.isLowAt(r.dir) {
		return
	}
	for _, entry := range r.bin.all() {
		r.bin.evictIf(entry, r.bin.isLowAt)
	}
}
