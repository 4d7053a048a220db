// Package trash keeps the data that users have deleted, so that it can be restored.
//
// Each deletion is an entry: a record in the node's data directory, and a directory on the volume's own disk, into which the data is
// renamed. The engine does not know that directory, so no listing or search sees it.
//
// # Crashes
//
// The record is durable before the directory exists, and is removed after it. Each part of an entry arrives and leaves by one rename, and
// an entry is renamed before it is erased. So the disk alone says what an entry has, and no part is ever incomplete.
//
// # Files
//
//   - trash.go: entries and their records
//   - expire.go: whether data can be kept, and when entries expire
//   - evict.go: which entries a low disk loses early
//   - stage.go: entries in which new data for a volume is prepared
//   - locate.go: entries that have moved with the engine's directory
//   - files.go: durable changes to directories
package trash

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// The parts of an entry. Its directory is laid out like the [paths.Parent] of a volume.
const (
	Data = "_data"
	Copy = paths.CopyDir
)

// erasingSuffix ends the name of an entry's directory while that is being erased.
const erasingSuffix = ".erasing"

// The errors of [Bin.Use].
var (
	ErrNotFound = errors.New("no such deleted volume")
	ErrBusy     = errors.New("the deleted volume is being restored or purged")
)

// Name returns the name for the deleted data of the volume that was created on an engine at a given time. Any node can compute it, even
// before the deletion.
func Name(volume, engine string, created time.Time) string {
	sum := sha256.Sum256(fmt.Append(nil, volume, "/", engine, "/", created.UnixMilli()))
	return fmt.Sprintf("%s@%x", volume, sum[:4])
}

// An Entry is the record of one deletion. It is stored as JSON. The uninstall script and the lab read "dir".
type Entry struct {
	Name    string `json:"name"`
	Volume  string `json:"volume"`
	Project string `json:"project,omitempty"`
	Kind    string `json:"kind"` // see [api.DeletedVolume]

	Dir       string        `json:"dir"`
	BoundDir  string        `json:"bound_to,omitempty"` // the host directory to which the volume was bound
	DeletedAt time.Time     `json:"deleted_at"`         // only for users, since the clock may be wrong
	Age       time.Duration `json:"age"`                // how long agents have run since the deletion
	Size      api.Bytes     `json:"size,omitempty"`     // 0 until it has been measured

	// Entries that 0.8.0 has stored lack the next four fields.
	CreatedAt time.Time `json:"created_at,omitzero"`
	Copies    int       `json:"copies,omitempty"` // how many copies the volume was to have
	Job       string    `json:"job,omitempty"`    // the job that asked for those copies, or whose anonymous volume this was
	MountPath string    `json:"path,omitempty"`   // where Job mounted the anonymous volume

	// These describe a duplicate of a copy, which has the kind [api.DeletedKindSnapshots].
	VolumeIncarnation int64 `json:"volume_incarnation,omitempty"` // the engine's label of the volume; 0.9.0 has not stored it
	ForFailover       bool  `json:"for_failover,omitempty"`       // the duplicate is not needed if the primary returns instead

	// RestoringAs and Incarnation identify the volume that an unfinished restore has created.
	RestoringAs string `json:"restoring_as,omitempty"`
	Incarnation int64  `json:"incarnation,omitempty"`

	// Staged is the [paths.Parent.Identity] of the directory that [Bin.Stage] has created, or "" if the entry comes from a deletion.
	Staged string `json:"staged,omitempty"`
}

// Path returns where a part of the entry is stored.
func (e Entry) Path(part string) string { return filepath.Join(e.Dir, part) }

// Has reports whether the entry has a part. If that is unknown, it returns true.
func (e Entry) Has(part string) bool { return mayExist(e.Path(part)) }

// isEmpty reports whether the entry has nothing that a user could restore.
func (e Entry) isEmpty() bool {
	hasData := !e.isStaging() && e.Has(Data)
	return !hasData && !e.Has(Copy) && e.RestoringAs == ""
}

func mayExist(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// Config configures a [Bin]. All fields are required.
type Config struct {
	Dir    string // holds the records; created on demand
	Node   string // tells apart the entries of nodes that share an engine
	Room   func(path string) (disk.Room, error)
	Notify func(volume string, t api.EventType, text string) // publishes a cluster event
	Log    logrus.FieldLogger

	VolumeFiles func(ctx context.Context, name string) (runtime.VolumeFiles, error) // see [runtime.FilesDriver]
}

// A Bin has the deleted data of one node. It is safe for concurrent use. A nil Bin has no entries.
type Bin struct {
	cfg      Config
	added    chan struct{} // wakes Run
	evicting sync.Mutex    // held while an entry is erased for its space, so that one shortage does not cost two entries

	mu      sync.Mutex // guards entries and their fields
	entries map[string]*tracked
}

// tracked is an entry with its state in this process.
type tracked struct {
	entry   Entry
	savedAt time.Time // when entry.Age was right, on the monotonic clock
	busy    bool

	purgeErr error // why the entry could not be erased, or nil
}

func (t *tracked) current() Entry {
	entry := t.entry
	entry.Age += time.Since(t.savedAt)
	return entry
}

// Open reads the records of a node. It skips an unreadable record, whose data then stays on the disk.
func Open(cfg Config) *Bin {
	b := &Bin{cfg: cfg, added: make(chan struct{}, 1), entries: map[string]*tracked{}}
	files, _ := os.ReadDir(cfg.Dir) // missing until the first deletion
	for _, file := range files {
		if !api.IsDeletedVolumeName(file.Name()) {
			continue
		}

		var entry Entry
		content, err := os.ReadFile(filepath.Join(cfg.Dir, file.Name()))
		if err == nil {
			err = json.Unmarshal(content, &entry)
		}
		if err != nil || entry.Name != file.Name() || !filepath.IsAbs(entry.Dir) {
			cfg.Log.WithError(err).WithField("volume", file.Name()).Warn("cannot read the record of a deleted volume; its data is kept")
			continue
		}
		b.entries[entry.Name] = &tracked{entry: entry, savedAt: time.Now()}
	}
	return b
}

// List returns the entries that can be restored, oldest first.
func (b *Bin) List() []Entry { return slices.DeleteFunc(b.all(), Entry.isEmpty) }

func (b *Bin) isEmpty() bool {
	if b == nil {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.entries) == 0
}

func (b *Bin) all() (entries []Entry) {
	if b == nil {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()

	for _, t := range b.entries {
		entries = append(entries, t.current())
	}
	slices.SortFunc(entries, func(x, y Entry) int {
		return cmp.Or(cmp.Compare(y.Age, x.Age), x.DeletedAt.Compare(y.DeletedAt), cmp.Compare(x.Name, y.Name))
	})
	return entries
}

// Add creates an entry on the disk of a volume, or continues the entry of that name, and calls fill to move parts into it.
func (b *Bin) Add(entry Entry, files runtime.VolumeFiles, fill func(*Entry) error) error {
	entry.DeletedAt = time.Now().UTC()
	entry.BoundDir = files.BoundDir()
	unique := entry.Name + "-" + b.cfg.Node
	if entry.BoundDir != "" {
		entry.Dir = filepath.Join(diskOf(files), ".orch-deleted."+unique)
	} else {
		entry.Dir = dirInEngine(diskOf(files), unique)
	}

	defer b.wake()
	return b.use(entry.Name, &entry, func(entry *Entry) error {
		if err := b.Save(entry); err != nil {
			return err
		}
		if err := makeDir(entry.Dir); err != nil {
			return err
		}
		return fill(entry)
	})
}

// diskOf returns an existing directory on the disk that gets the deleted data of a volume.
func diskOf(files runtime.VolumeFiles) string {
	if files.BoundDir() != "" {
		return filepath.Dir(files.Dir)
	}
	return filepath.Dir(filepath.Dir(files.Dir))
}

func (b *Bin) wake() {
	select {
	case b.added <- struct{}{}:
	default:
	}
}

// Use calls do with an entry that nobody else uses or erases meanwhile. If do leaves the entry empty, it is removed.
func (b *Bin) Use(name string, do func(*Entry) error) error { return b.use(name, nil, do) }

// use implements Use. If there is no such entry, it starts with fresh, unless that is nil.
func (b *Bin) use(name string, fresh *Entry, do func(*Entry) error) error {
	t, err := b.acquire(name, fresh)
	if err != nil {
		return err
	}
	defer func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		t.busy = false
	}()

	entry := t.current()
	err = do(&entry)

	// The record of a missing directory stays, since its disk may be mounted again.
	if entry.isEmpty() && (fresh != nil || mayExist(entry.Dir)) {
		b.logFailure(entry, b.erase(erase.Scratch, entry))
	}
	return err
}

func (b *Bin) acquire(name string, fresh *Entry) (*tracked, error) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.entries[name] == nil && fresh != nil {
		b.entries[name] = &tracked{entry: *fresh, savedAt: time.Now()}
	}
	t := b.entries[name]
	switch {
	case t == nil:
		return nil, ErrNotFound
	case t.busy:
		return nil, ErrBusy
	}
	t.busy = true
	return t, nil
}

// Save durably stores the record of an entry that the caller is using.
func (b *Bin) Save(entry *Entry) error {
	b.mu.Lock()
	t := b.entries[entry.Name]
	entry.Age = t.current().Age
	t.entry = *entry
	t.savedAt = time.Now()
	b.mu.Unlock()

	content, err := json.Marshal(entry)
	if err != nil {
		return err
	}
	if err := makeDir(b.cfg.Dir); err != nil {
		return err
	}
	return atomicfile.Save(filepath.Join(b.cfg.Dir, entry.Name), content)
}

// Purge erases an entry.
func (b *Bin) Purge(why erase.Reason, name string) error {
	return b.Use(name, func(entry *Entry) error {
		err := b.erase(why, *entry)

		b.mu.Lock()
		defer b.mu.Unlock()
		if t := b.entries[name]; t != nil && t.purgeErr == nil {
			t.purgeErr = err
		}
		return err
	})
}

// FailedPurges returns the first error of each entry that could not be erased, by name.
func (b *Bin) FailedPurges() map[string]error {
	b.mu.Lock()
	defer b.mu.Unlock()

	failures := map[string]error{}
	for name, t := range b.entries {
		if t.purgeErr != nil {
			failures[name] = t.purgeErr
		}
	}
	return failures
}

// erase removes the directory and the record of an entry that the caller is using.
func (b *Bin) erase(why erase.Reason, entry Entry) error {
	record := filepath.Join(b.cfg.Dir, entry.Name)
	doomed := entry.Dir + erasingSuffix
	if err := eraseTree(why, doomed); err != nil { // left by a crash
		return err
	}

	err := dirsync.RenameDir(entry.Dir, doomed)
	if disk.IsFull(err) && mayExist(entry.Dir) {
		// Without its record, a half-erased entry cannot be restored either.
		doomed = entry.Dir
		err = eraseTree(erase.Scratch, record)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := eraseTree(why, doomed); err != nil {
		return err
	}

	err = eraseTree(erase.Scratch, record)
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.entries, entry.Name)
	return err
}

func (b *Bin) logFailure(entry Entry, err error) {
	if err != nil && !errors.Is(err, ErrBusy) && !errors.Is(err, ErrNotFound) {
		b.cfg.Log.WithError(err).WithField("volume", entry.Name).Warn("failed to update or purge a deleted volume")
	}
}
