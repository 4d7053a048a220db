package trash

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// This file erases entries before their time, when their disk space is needed.

// headroom returns how many bytes deleted data has to leave free on a disk.
func headroom(room disk.Room) int64 { return min(room.Size/5, 20<<30) }

// smallAllowance returns how many bytes the smallest entries may take together on a low disk. Erasing them all would hardly help.
func smallAllowance(room disk.Room) api.Bytes { return api.Bytes(headroom(room) / 10) }

func lacksInodes(room disk.Room) bool { return room.FreeInodes < min(room.Inodes/10, 1<<20) }

// isLow reports whether a disk has too little space or too few inodes to keep all deleted data.
func isLow(room disk.Room) bool { return room.Free < headroom(room) || lacksInodes(room) }

// isNearlyFull reports whether a disk has reached the threshold of the alert disk_low.
func isNearlyFull(room disk.Room) bool {
	return room.Free < min(room.Size/10, 20<<30) || lacksInodes(room)
}

// nextToEvict returns the index of the entry that a disk loses next, or -1 if it keeps them all. The entries are those on the disk,
// measured and oldest first.
func nextToEvict(entries []Entry, room disk.Room) int {
	if len(entries) == 0 || !isLow(room) {
		return -1
	}
	if lacksInodes(room) {
		return 0 // a size does not show how many inodes an entry has
	}

	bySize := slices.Clone(entries)
	slices.Reverse(bySize) // the newer of two equal entries stays
	slices.SortStableFunc(bySize, func(a, b Entry) int { return cmp.Compare(a.Size, b.Size) })
	largest := bySize[len(bySize)-1].Size

	// An entry is too small to help if erasing another one frees far more. Such entries share the allowance, so that a loop which
	// deletes small volumes cannot fill the disk.
	isNegligible := map[string]bool{}
	var total api.Bytes
	for _, entry := range bySize {
		total += entry.Size
		isNegligible[entry.Name] = total <= smallAllowance(room) && entry.Size < largest/5
	}
	if total <= smallAllowance(room) && !isNearlyFull(room) {
		return -1
	}

	return slices.IndexFunc(entries, func(entry Entry) bool { return !isNegligible[entry.Name] && !hasGrace(entry, room) })
}

// hasGrace reports whether an entry is small and recent enough to stay in any case. A command predicts the outcome for each of its
// volumes alone, so its small deletions must not displace each other.
func hasGrace(entry Entry, room disk.Room) bool {
	// Data that an import or a restore has replaced stays whatever its size, since its disk was found to have room for both versions.
	if entry.Staged != "" && room.Free >= stagingFloor(room)/2 {
		return entry.Age < time.Hour
	}
	return entry.Age < time.Hour && entry.Size <= smallAllowance(room) && !isNearlyFull(room)
}

// wouldKeep reports whether a new entry of the given size would outlast the evictions on a disk that has the earlier entries.
func wouldKeep(earlier []Entry, size api.Bytes, room disk.Room) bool {
	entries := append(slices.Clone(earlier), Entry{Size: size})
	for {
		i := nextToEvict(entries, room)
		if i < 0 {
			return true
		}
		if i == len(entries)-1 {
			return false
		}

		room.Free += int64(entries[i].Size)
		entries = slices.Delete(entries, i, i+1)
	}
}

// A Reserve is the space that deleted data takes on one disk. Transfers and snapshots count it as free.
type Reserve struct {
	bin *Bin
	dir string
}

// ReserveAt returns the reserve on the disk of a directory.
func (b *Bin) ReserveAt(dir string) Reserve { return Reserve{b, dir} }

func (r Reserve) includes(dir string) bool { return onSameDisk(dir, r.dir) }

// entries returns the entries of the reserve with their sizes, oldest first.
func (r Reserve) entries(ctx context.Context) (entries []Entry) {
	for _, entry := range r.bin.List() {
		if r.includes(entry.Dir) {
			entry.Size = r.bin.measure(ctx, entry)
			entries = append(entries, entry)
		}
	}
	return entries
}

// Bytes returns the size of the reserve.
func (r Reserve) Bytes() (total int64) {
	for _, entry := range r.entries(context.Background()) {
		total += int64(entry.Size)
	}
	return total
}

// Release erases one entry of the reserve, after a write has found the disk full. It returns false if there is none.
func (r Reserve) Release() bool {
	if r.bin.isEmpty() {
		return false
	}
	return r.evictOne(context.Background(), func() disk.Room {
		room, _ := r.bin.cfg.Room(r.dir) // it only sets the order

		// A quota can fail a write on a disk with free space.
		return disk.Room{Size: max(room.Size, 1<<20)}
	})
}

// Relieve erases entries of the reserve while the disk is low. Transfers call it before each write, since they can fill a disk between
// two checks of [Bin.Run].
func (r Reserve) Relieve() { r.relieve(context.Background()) }

func (r Reserve) relieve(ctx context.Context) {
	if r.bin.isEmpty() {
		return
	}
	roomNow := func() disk.Room {
		room, _ := r.bin.cfg.Room(r.dir) // a disk that cannot be measured does not count as low
		return room
	}

	for r.bin.mayEvict(roomNow()) {
		if !r.evictOne(ctx, roomNow) {
			return
		}
	}
}

// mayEvict reports whether a disk may have to lose an entry. It makes no system call, because a disk can stay low with small entries
// during every write of a transfer.
func (b *Bin) mayEvict(room disk.Room) bool {
	if !isLow(room) {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()

	var total api.Bytes
	allHaveGrace := true
	for _, t := range b.entries {
		if t.entry.Size == 0 {
			return true // not measured yet
		}
		total += t.entry.Size
		allHaveGrace = allHaveGrace && hasGrace(t.current(), room)
	}
	return total > smallAllowance(room) && !allHaveGrace || isNearlyFull(room)
}

// evictOne erases the entry that the disk loses next, and reports whether it did. It passes over entries that cannot be erased.
func (r Reserve) evictOne(ctx context.Context, roomNow func() disk.Room) bool {
	entries := r.entries(ctx)

	r.bin.evicting.Lock()
	defer r.bin.evicting.Unlock()
	for ctx.Err() == nil { // an interrupted measurement makes entries look small
		i := nextToEvict(entries, roomNow()) // another eviction may have freed the space
		if i < 0 {
			break
		}

		entry := entries[i]
		err := r.bin.Purge(erase.Expired, entry.Name)
		if err == nil {
			r.bin.cfg.Notify(entry.Volume, api.EventVolumePurged,
				fmt.Sprintf("the disk is low on space, so the deleted volume %s was purged ahead of schedule", entry.Name))
			return true
		}
		r.bin.logFailure(entry, err)
		entries = slices.Delete(entries, i, i+1)
	}
	return false
}
