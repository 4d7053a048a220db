package tree

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"runtime"
	"sync"
	"syscall"
	"time"

	"github.com/cespare/xxhash/v2"
)

const (
	block = 8 << 10               // what is compared: a page of Postgres
	piece = 32 * block            // what is read and sent at once
	chunk = 16 * piece            // what one reader takes at once
	tick  = 20 * time.Millisecond // two writes within it can leave the same time

	readers     = 2
	lastReaders = 8 // readers in a last round, if there are as many processors: programs wait for it
)

var (
	zeros   = make([]byte, piece)
	zeroSum = xxhash.Sum64(zeros[:block])
)

// Source is a tree that is being copied. It is not safe for concurrent use.
type Source struct {
	root   *os.Root
	top    uint64 // the device of root
	inodes map[uint64]*inode
	has    State            // what the copy has; the IDs are those of the copy until the first round
	names  map[string]Entry // what the tree had in the last round
	store  bool             // see NewStoreSource

	// Gentle has the rounds take at most half of the time, and leave the rest to programs that use the same disk.
	Gentle bool
	// Progress is called when a round knows what there is, and then often. An error ends the round. It may be nil.
	Progress func(Round) error
}

// inode is what is known of a file or directory. Size and sums are those of the copy.
type inode struct {
	name     string
	changed  int64 // its ctime, when it was last looked at; 0 if that may say too little
	extended string
	size     int64
	sums     []uint64
	written  bool // in this round
}

// NewSource returns the tree at root, and that its copy has this already.
func NewSource(root *os.Root, has State) *Source {
	return &Source{root: root, inodes: map[uint64]*inode{}, has: has}
}

// Round says what a round has found.
type Round struct {
	Size int64 // of all files
	Read int64 // bytes
	Sent int64 // bytes that the copy did not have
	Open int   // files that may have changed during the round
	// Same says that the tree is as it was in the round before.
	Same bool
}

// Round calls send with the steps that make the copy equal. Last means that nobody writes to the tree. After an error,
// the Source is of no use, unless it is that of a store.
func (s *Source) Round(last bool, send func(Step) error) (r Round, err error) {
	now, stale, err := s.look(last)
	if err != nil {
		s.doubt(stale)
		return r, err
	}
	same := maps.Equal(now, s.names)
	s.names = now
	copied := s.copied(now)
	if s.has.Entries == nil {
		s.has.Entries = map[string]Entry{}
	}
	if s.has.Sums != nil {
		s.adopt(copied)
	}
	for id, f := range s.inodes {
		if f.written = false; now[f.name].ID == id {
			r.Size += now[f.name].Size
		}
	}
	defer func() {
		if err != nil {
			s.doubt(stale)
		}
	}()
	if err := s.progress(r); err != nil {
		return r, err
	}
	a := arrangement{source: s, now: copied, send: send}
	if err := a.names(); err != nil {
		return r, err
	}
	if s.store {
		s.has.Entries = copied
		err := s.read(now, stale, last, &r, send)
		r.Same = same && r.Sent == 0 && r.Open == 0
		return r, err
	}
	if err := s.read(now, stale, last, &r, send); err != nil {
		return r, err
	}
	err = a.attributes()
	s.has.Entries = copied
	return r, err
}

func (s *Source) progress(r Round) error {
	if s.Progress == nil {
		return nil
	}
	return s.Progress(r)
}

// State returns what the tree had in the last round.
func (s *Source) State() State {
	out := State{Entries: s.has.Entries, Sums: map[uint64][]uint64{}}
	for _, e := range out.Entries {
		if e.ID != 0 {
			out.Sums[e.ID] = s.inodes[e.ID].sums
		}
	}
	return out
}

// look lists the tree, and the files that may have changed since they were read.
func (s *Source) look(last bool) (now map[string]Entry, stale []uint64, err error) {
	now = map[string]Entry{}
	blind, seen := (last || s.store) && s.blind(), map[uint64]bool{}
	err = walk(s.root, last, func(dir *directory, base, name string, st status) (err error) {
		if _, twice := now[name]; twice { // it was renamed while the directory was read
			return errMoved
		}
		id, e, changed := st.id, st.Entry, st.changed
		if s.top = dir.top; st.mount {
			now[name] = e
			return nil
		}
		f := s.inodes[id]
		if f == nil {
			f = &inode{}
			s.inodes[id] = f
		}
		fresh := f.changed != changed
		if seen[id] && otherFile(now[f.name], e, fresh) {
			return fmt.Errorf("%s has the inode of %s, but differs: %w", name, f.name, errMoved)
		}
		if fresh || e.Mode&fs.ModeSymlink != 0 {
			if e, err = dir.entry(base, st); err != nil {
				return err
			}
			f.extended = e.Extended
		}
		e.Extended = f.extended
		if e.Mode.IsRegular() {
			// A write sets the ctime when it begins, so a file can grow after that.
			if e.ID = id; !seen[id] && (fresh || blind || f.size != e.Size) {
				stale = append(stale, id)
			}
		}
		if !seen[id] {
			f.name, f.changed, seen[id] = name, changed, true
		}
		now[name] = e
		return nil
	})
	if err == nil {
		maps.DeleteFunc(s.inodes, func(id uint64, _ *inode) bool { return !seen[id] })
	}
	return now, stale, err
}

// otherFile reports whether two names with one inode number disagree about a regular file. Either the file has changed during
// the walk, or a new file has got its number. Changed says that the ctimes differ. A round can copy only one state of a file.
func otherFile(first, next Entry, changed bool) bool {
	return (first.Mode.IsRegular() || next.Mode.IsRegular()) && (changed || first.Size != next.Size || first.Mode != next.Mode)
}

// read sends the changed blocks of files.
func (s *Source) read(now map[string]Entry, stale []uint64, last bool, r *Round, send func(Step) error) (err error) {
	type job struct {
		id     uint64
		f      *inode
		offset int64
	}
	jobs := make(chan job)
	var working sync.WaitGroup
	var mu sync.Mutex // guards r, err, the changed and written of inodes, and calls of send
	hands := readers
	if last {
		hands = max(readers, min(runtime.NumCPU(), lastReaders))
	}
	for range hands {
		working.Go(func() {
			buf := make([]byte, piece)
			for j := range jobs {
				began := time.Now()
				got, fault := s.readChunk(j.id, j.f, now[j.f.name].Size, j.offset, last, buf, func(at int64, data []byte) error {
					mu.Lock()
					defer mu.Unlock()
					r.Sent += int64(len(data))
					j.f.written = true
					if err := send(Step{Do: Write, Name: s.nameOf(j.id, j.f), Offset: at, Data: data}); err != nil {
						return errors.New(err.Error()) // which says nothing about the tree, see moved
					}
					return nil
				})
				mu.Lock()
				r.Read += got
				if fault != nil && !last && moved(fault) {
					if j.f.changed != 0 {
						r.Open++
					}
					j.f.changed, fault = 0, nil // the next round looks again
				}
				err = errors.Join(err, fault, s.progress(*r))
				mu.Unlock()
				if s.Gentle && !last {
					<-time.After(time.Since(began))
				}
			}
		})
	}
	for _, id := range stale {
		f := s.inodes[id]
		size := now[f.name].Size
		if last {
			f.changed = 0 // the next round reads it again: settle would take too long now
		} else if fault := s.settle(id, f); fault != nil {
			f.changed = 0
			mu.Lock()
			r.Open++
			if !moved(fault) {
				err = errors.Join(err, fault)
			}
			mu.Unlock()
		}
		for offset := int64(0); offset < size; offset += chunk {
			mu.Lock()
			failed := err != nil
			mu.Unlock()
			if failed {
				break
			}
			jobs <- job{id, f, offset}
		}
	}
	close(jobs)
	working.Wait()
	return err
}

// settle sees to it that each later write to a file changes its ctime, also one through a mapping: there, only the first
// write to a page after the page was written to the disk does. It fails if the file has just changed.
func (s *Source) settle(id uint64, f *inode) error {
	in, err := s.open(id, f)
	if err != nil {
		return err
	}
	defer in.Close()
	began := time.Now()
	if err := flush(in); err != nil {
		return err
	}
	st, err := statAt(in, "", false)
	if err != nil {
		return err
	}
	if st.changed != f.changed || began.Add(-tick).UnixNano() < st.changed {
		return errMoved
	}
	return nil
}

func (s *Source) open(id uint64, f *inode) (*os.File, error) {
	in, err := s.root.OpenFile(f.name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	st, err := statAt(in, "", false)
	if err == nil {
		if idOf(s.top, st.device, st.inode) != id { // a directory was renamed, which changes no ctime below it
			err = errMoved
		}
	}
	if err != nil {
		_ = in.Close()
		return nil, err
	}
	return in, nil
}

// readChunk calls put with what the copy does not have of a chunk.
func (s *Source) readChunk(id uint64, f *inode, size, offset int64, last bool, buf []byte, put func(int64, []byte) error) (read int64, err error) {
	in, err := s.open(id, f)
	if err != nil {
		return 0, err
	}
	defer in.Close()
	for end := min(offset+chunk, size); offset < end; offset += piece {
		b := buf[:min(piece, end-offset)]
		if nextData(in, offset) >= offset+int64(len(b)) {
			copy(b, zeros)
		} else {
			n, err := in.ReadAt(b, offset)
			if read += int64(n); err != nil && !errors.Is(err, io.EOF) {
				return read, err
			}
			if n < len(b) && last {
				return read, errMoved
			}
			b = b[:n] // the file became shorter, and the next round sees that
		}
		if err := f.compare(offset, b, put); err != nil {
			return read, err
		}
	}
	return read, nil
}

// compare calls put with the runs of blocks in b that differ from those of the copy.
func (f *inode) compare(offset int64, b []byte, put func(int64, []byte) error) error {
	from := -1 // where the present run begins
	for at := 0; at < len(b); at += block {
		one, i := b[at:min(at+block, len(b))], (offset+int64(at))/block
		sum := xxhash.Sum64(one)
		switch differs := sum != f.sums[i] || sum == unknown; {
		case differs && from < 0:
			from = at
		case !differs && from >= 0:
			if err := put(offset+int64(from), b[from:at]); err != nil {
				return err
			}
			from = -1
		}
		f.sums[i] = sum
	}
	if from < 0 {
		return nil
	}
	return put(offset+int64(from), b[from:])
}
