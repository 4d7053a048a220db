package trash

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/ancestry"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// New data for a volume is prepared in the Data of a new entry, and then swapped with the volume's directory. So one atomic step both
// installs the new data and deletes the old. While the entry has the staged directory, it counts as empty, and is erased after a crash.

// ErrNoSpace is the error of a [Budget] that is used up.
var ErrNoSpace = errors.New("not enough disk space")

// stagingFloor returns how many bytes staged data has to leave free, for the tasks that write to the same disk.
func stagingFloor(room disk.Room) int64 { return min(room.Size/10, 2<<30) }

// A Budget keeps staged data from filling its disk. It is not safe for concurrent use.
type Budget struct {
	room    func() (disk.Room, error)
	checked int64 // how many more bytes may be written before the disk is measured again
}

// BudgetFor returns the budget for staging data on the disk of a volume.
func (b *Bin) BudgetFor(files runtime.VolumeFiles) *Budget {
	return &Budget{room: func() (disk.Room, error) { return b.cfg.Room(diskOf(files)) }}
}

// Reserve returns [ErrNoSpace] unless that many bytes may be written now.
func (b *Budget) Reserve(bytes int64) error {
	if bytes < b.checked {
		b.checked -= bytes
		return nil
	}

	room, err := b.room()
	if err != nil || room.Size == 0 { // some file systems do not report their size
		return err
	}
	if lacksInodes(room) {
		return fmt.Errorf("%w: only %d inodes are free", ErrNoSpace, room.FreeInodes)
	}
	spare := room.Free - bytes - stagingFloor(room)
	if spare < 0 {
		return fmt.Errorf("%w: %s of %s must stay free", ErrNoSpace, api.Bytes(stagingFloor(room)), api.Bytes(room.Size))
	}

	b.checked = min(spare, 1<<20)
	return nil
}

// CheckReplaceable returns an error if the directory of a volume cannot be swapped with that of an entry.
func CheckReplaceable(files runtime.VolumeFiles) error {
	if target, err := os.Readlink(files.Dir); err == nil {
		return fmt.Errorf("%s is a link to %s", files.Dir, target)
	}
	if !onSameDisk(filepath.Dir(files.Dir), diskOf(files)) {
		return errors.New("the volume has its own file system")
	}

	parent, err := paths.Open(files.Dir)
	if err != nil {
		return err
	}
	defer parent.Close()
	return parent.CheckReplaceable()
}

// Stage creates an entry on the disk of a volume, and calls fill with its empty data directory. Once that data is durable, it calls
// install, which takes it from the entry. Staged data that is left afterwards is erased.
func (b *Bin) Stage(entry Entry, files runtime.VolumeFiles, fill func(*os.Root) error, install func(*Entry) error) error {
	return b.Add(entry, files, func(entry *Entry) error {
		if err := b.makeStagedDir(entry); err != nil {
			return err
		}
		root, err := os.OpenRoot(entry.Path(Data))
		if err != nil {
			return err
		}
		defer root.Close()

		if err := fill(root); err != nil {
			return err
		}
		if err := dirsync.SyncFS(root); err != nil {
			return err
		}
		return install(entry)
	})
}

// makeStagedDir gives an entry an empty Data. The record names that directory first, so that it is never taken for deleted data.
func (b *Bin) makeStagedDir(entry *Entry) error {
	temp := entry.Path(paths.PartialDir)
	if err := errors.Join(os.Mkdir(temp, 0o755), os.Chmod(temp, 0o755)); err != nil {
		return err
	}

	var err error
	entry.Staged, err = identityOf(temp)
	if err != nil {
		return err
	}
	if err := b.Save(entry); err != nil {
		return err
	}
	return dirsync.RenameDir(temp, entry.Path(Data))
}

func identityOf(dir string) (string, error) {
	parent, err := paths.Open(dir)
	if err != nil {
		return "", err
	}
	defer parent.Close()
	return parent.Identity()
}

// isStaging reports whether the entry's Data is known to be the staged directory.
func (e Entry) isStaging() bool {
	if e.Staged == "" {
		return false
	}
	identity, err := identityOf(e.Path(Data))
	return err == nil && identity == e.Staged
}

// CopyOwnerAndMode gives a staged directory the owner and the mode of a volume's directory.
func CopyOwnerAndMode(staged *os.Root, files runtime.VolumeFiles) error {
	info, err := os.Stat(files.Dir)
	if err != nil {
		return err
	}
	stat := info.Sys().(*syscall.Stat_t)
	return errors.Join(staged.Chown(".", int(stat.Uid), int(stat.Gid)), staged.Chmod(".", info.Mode()))
}

// Replace swaps the staged data of an entry with the data of a volume that nothing uses. The result reports whether the volume may have
// the new data, which is possible even after an error.
func (b *Bin) Replace(entry *Entry, files runtime.VolumeFiles) (replaced bool, err error) {
	volume, err := paths.Open(files.Dir)
	if err != nil {
		return false, err
	}
	defer volume.Close()
	staged, err := paths.Open(entry.Path(Data))
	if err != nil {
		return false, err
	}
	defer staged.Close()

	// The old data's day in the trash begins now, however long the staging took.
	b.mu.Lock()
	b.entries[entry.Name].entry.Age = 0
	b.entries[entry.Name].savedAt = time.Now()
	b.mu.Unlock()
	entry.DeletedAt = time.Now().UTC()
	if err := errors.Join(b.Save(entry), ancestry.PassOnTimeline(volume, entry.Staged)); err != nil {
		return false, err
	}

	if err := volume.Swap(staged, Data); err != nil {
		return !entry.isStaging(), err
	}
	if staged.IsEmpty(Data) {
		_ = erase.File(erase.Scratch, staged.Root, Data) // otherwise it expires
	}
	return true, nil
}
