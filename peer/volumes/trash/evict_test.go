package trash

import (
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

const mib = 1 << 20

// smallDisk returns a disk of 20 GiB with so many MiB free. It is low below 4096 MiB, and reaches disk_low below 2048 MiB.
func smallDisk(free int64) disk.Room { return disk.Room{Size: 20 << 30, Free: free * mib} }

// entriesOf returns entries of so many MiB, oldest first.
func entriesOf(sizes ...api.Bytes) (entries []Entry) {
	for i, size := range sizes {
		entries = append(entries, Entry{Name: fmt.Sprint(i), Size: size * mib, Age: time.Hour})
	}
	return entries
}

// justDeleted returns the entries with the age zero.
func justDeleted(entries []Entry) []Entry {
	for i := range entries {
		entries[i].Age = 0
	}
	return entries
}

func TestNextToEvict(t *testing.T) {
	for name, tt := range map[string]struct {
		entries []Entry
		room    disk.Room
		want    int
	}{
		"enough space":                    {entriesOf(1, 2048), smallDisk(4096), -1},
		"the oldest large entry":          {entriesOf(1, 1024, 2048), smallDisk(3500), 1},
		"only small entries":              {entriesOf(1, 100, 100), smallDisk(3500), -1},
		"many small entries add up":       {entriesOf(1, 150, 150, 150), smallDisk(3500), 1},
		"similar sizes go oldest first":   {entriesOf(90, 90, 90, 90, 300), smallDisk(3850), 0},
		"small entries of one command":    {justDeleted(entriesOf(300, 200, 100)), smallDisk(3000), -1},
		"a new large entry has no grace":  {justDeleted(entriesOf(300, 200, 500)), smallDisk(3000), 2},
		"disk_low ends the grace":         {justDeleted(entriesOf(300, 200, 100)), smallDisk(2000), 0},
		"a tiny entry at disk_low":        {entriesOf(1, 200), smallDisk(1900), 1},
		"large before small at disk_low":  {entriesOf(1, 2048), smallDisk(1000), 1},
		"the oldest small at disk_low":    {entriesOf(100, 1), smallDisk(2047), 0},
		"sizes do not matter for inodes":  {entriesOf(1, 2048), disk.Room{Size: 100, Free: 90, Inodes: 1000, FreeInodes: 9}, 0},
		"a disk that cannot be measured":  {entriesOf(2048), disk.Room{}, -1},
		"a full disk without any entries": {nil, smallDisk(0), -1},
	} {
		if got := nextToEvict(tt.entries, tt.room); got != tt.want {
			t.Errorf("%s: got %d, want %d", name, got, tt.want)
		}
	}
}

func TestWouldKeep(t *testing.T) {
	for name, tt := range map[string]struct {
		earlier []Entry
		size    api.Bytes
		free    int64
		want    bool
	}{
		"small data on a low disk":              {nil, 7, 3500, true},
		"large data on a low disk":              {nil, 2048 * mib, 3500, false},
		"earlier deletions make room":           {entriesOf(6144), 2048 * mib, 3500, true},
		"earlier deletions are not enough":      {entriesOf(500), 2048 * mib, 3000, false},
		"small deletions do not make room":      {entriesOf(300), 2048 * mib, 4000, false},
		"small data after other small data":     {justDeleted(entriesOf(210)), 220 * mib, 3000, true},
		"small data at disk_low":                {nil, 7, 2000, false},
		"earlier deletions would end disk_low":  {entriesOf(1024), 7, 2000, true},
		"large data on a disk with ample space": {nil, 9000 * mib, 5000, true},
	} {
		if got := wouldKeep(tt.earlier, tt.size, smallDisk(tt.free)); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}
