package logcopy

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// An ID names a copy.
type ID = rpc.LogCopyID

// The copies on a node take at most maxBytes, and at most one part in freeShare of the disk's free space.
const (
	maxBytes  = 1 << 30
	freeShare = 20
	blockSize = 4 << 10 // a file takes whole blocks
)

var errNoSpace = errors.New("no space for the copy")

// safeNodeID matches the node IDs that can be part of a file name.
var safeNodeID = regexp.MustCompile(`^[0-9A-Za-z]{1,100}$`)

// A store is the directory with a node's copies. It is safe for concurrent use.
type store struct {
	dir       string
	freeSpace func() (int64, error)

	flushing sync.Mutex // held during a flush

	mu       sync.Mutex
	files    map[ID]fileInfo // nil until the directory has been read
	unsynced []ID            // the copies for the next flush
	used     int64           // the disk space of the files
	horizon  time.Time       // when the task of the last evicted copy finished
}

// fileInfo describes a stored copy.
type fileInfo struct {
	size     int
	finished time.Time // when the task exited; it is stored as the file's modification time
	storedAt time.Time // when this run of the agent stored or found the file
}

func (f fileInfo) diskSpace() int64 { return int64((f.size + blockSize - 1) / blockSize * blockSize) }

func newStore(dir string) *store {
	freeSpace := func() (int64, error) {
		room, err := disk.RoomAt(filepath.Dir(dir))
		return room.Free, err
	}
	return &store{dir: dir, freeSpace: freeSpace}
}

func isValid(id ID) bool {
	return api.ValidJobName(id.Job) && id.Slot >= 0 && safeNodeID.MatchString(string(id.Node))
}

func (s *store) path(id ID) string {
	return filepath.Join(s.dir, fmt.Sprintf("%s.%d.%d.%d.%s", id.Job, id.Incarnation, id.Slot, id.Epoch, id.Node))
}

// parseName is the inverse of [store.path].
func parseName(name string) (id ID, ok bool) {
	_, err := fmt.Sscan(strings.ReplaceAll(name, ".", " "), &id.Job, &id.Incarnation, &id.Slot, &id.Epoch, &id.Node)
	return id, err == nil && isValid(id)
}

// lock locks the store. The first call reads the directory, so that a large one does not delay the agent's start.
func (s *store) lock() {
	s.mu.Lock()
	if s.files != nil {
		return
	}

	s.files = map[ID]fileInfo{}
	entries, _ := os.ReadDir(s.dir) // other nodes offer the copies again that are missed here
	for _, entry := range entries {
		id, ok := parseName(entry.Name())
		info, err := entry.Info()
		if ok && err == nil {
			s.add(id, fileInfo{size: int(info.Size()), finished: info.ModTime(), storedAt: time.Now()})
		}
	}
}

func (s *store) add(id ID, info fileInfo) {
	s.files[id] = info
	s.used += info.diskSpace()
}

func (s *store) drop(id ID) {
	if err := os.Remove(s.path(id)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return // the file still takes its space
	}
	s.used -= s.files[id].diskSpace()
	delete(s.files, id)
}

// all returns the stored copies.
func (s *store) all() map[ID]fileInfo {
	s.lock()
	defer s.mu.Unlock()
	return maps.Clone(s.files)
}

// isEmpty reports whether no copy is stored.
func (s *store) isEmpty() bool {
	s.lock()
	defer s.mu.Unlock()
	return len(s.files) == 0
}

// find completes an ID that may lack its node, and reports whether that copy is stored.
func (s *store) find(id ID) (ID, bool) {
	s.lock()
	defer s.mu.Unlock()
	if id.Node != "" {
		_, ok := s.files[id]
		return id, ok
	}

	for stored := range s.files {
		id.Node = stored.Node
		if stored == id {
			return id, true
		}
	}
	return id, false
}

// hasFile reports whether the disk has a copy with the given size.
func (s *store) hasFile(id ID, size int) bool {
	if _, ok := s.find(id); !ok {
		return false
	}
	info, err := os.Stat(s.path(id))
	return err == nil && info.Size() == int64(size)
}

// hasCopyFrom reports whether a copy is stored that was made for the exit at the given time.
func (s *store) hasCopyFrom(id ID, finished time.Time) bool {
	s.lock()
	defer s.mu.Unlock()
	info, ok := s.files[id]
	return ok && info.size > 0 && info.finished.Equal(finished)
}

// remove deletes a copy, if it is stored.
func (s *store) remove(id ID) {
	s.lock()
	defer s.mu.Unlock()
	s.drop(id)
}

// limit returns how much disk space the copies may take.
func (s *store) limit() (int64, error) {
	free, err := s.freeSpace()
	return min(maxBytes, free/freeShare), err
}

// fits reports whether a copy is worth receiving. In a store that is nearly full, it has to be newer than those that were evicted.
func (s *store) fits(size int, finished time.Time) bool {
	s.lock()
	defer s.mu.Unlock()
	limit, err := s.limit()
	needed := fileInfo{size: size}.diskSpace()
	return err == nil && needed <= limit && (finished.After(s.horizon) || s.used+needed <= lowWater(limit))
}

// lowWater returns how much space the copies take after an eviction. It is below the limit, so that a full store is not sorted for each
// new copy.
func lowWater(limit int64) int64 { return limit - limit/10 }

// put stores a copy, and deletes older ones if it needs their space. The copy is on disk only after [store.flush].
func (s *store) put(id ID, finished time.Time, file []byte) error {
	s.lock()
	defer s.mu.Unlock()
	limit, err := s.limit()
	if err != nil {
		return err
	}

	info := fileInfo{size: len(file), finished: finished, storedAt: time.Now()}
	if info.diskSpace() > limit {
		return errNoSpace
	}
	s.used -= s.files[id].diskSpace()
	s.add(id, info)
	s.evict(limit, info.diskSpace())
	if _, isKept := s.files[id]; !isKept {
		return errNoSpace // the other copies are newer
	}

	err = errors.Join(s.makeDir(), os.WriteFile(s.path(id), file, 0o600), os.Chtimes(s.path(id), time.Time{}, finished))
	if err != nil {
		s.drop(id)
		return err
	}
	s.unsynced = append(s.unsynced, id)
	return nil
}

// makeDir creates the store's directory if it is missing.
func (s *store) makeDir() error {
	err := os.Mkdir(s.dir, 0o700)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return errors.Join(err, syncPath(filepath.Dir(s.dir)))
}

// flush returns when each copy that was put before the call is on disk, or was deleted because its sync failed. Callers that arrive during
// a flush share the next one.
func (s *store) flush() {
	s.flushing.Lock()
	defer s.flushing.Unlock()

	s.lock()
	batch := s.unsynced
	s.unsynced = nil
	s.mu.Unlock()
	if len(batch) == 0 {
		return
	}

	// The syncs run together, so that one commit of the file system's journal serves them all.
	var syncs sync.WaitGroup
	errs := make([]error, len(batch))
	for i, id := range batch {
		syncs.Go(func() { errs[i] = syncPath(s.path(id)) })
	}
	dirErr := syncPath(s.dir)
	syncs.Wait()

	for i, id := range batch {
		if errs[i] != nil || dirErr != nil {
			s.remove(id)
		}
	}
}

// syncPath waits until a file or directory is on disk. Tests replace it.
var syncPath = func(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}

// trim deletes the oldest copies if the disk has filled up, and reports whether it did.
func (s *store) trim() bool {
	s.lock()
	defer s.mu.Unlock()
	before := len(s.files)
	if limit, err := s.limit(); err == nil {
		s.evict(limit, 0)
	}
	return len(s.files) < before
}

// evict deletes the oldest copies if all together exceed the limit. It leaves room for the given number of bytes.
func (s *store) evict(limit, needed int64) {
	if s.used <= limit {
		return
	}

	goal := max(lowWater(limit), needed)
	byAge := func(a, b ID) int { return s.files[a].finished.Compare(s.files[b].finished) }
	for _, id := range slices.SortedFunc(maps.Keys(s.files), byAge) {
		if s.used <= goal {
			return
		}
		s.horizon = s.files[id].finished
		s.drop(id)
	}
}
