package store

import (
	"bufio"
	"encoding/gob"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/exitae337/orchestergo/peer/carry/tree"
)

// A copy remembers earlier moments. Before a difference is carried out, what it is about to replace goes to a file in the
// directory past. The name of that file is the moment that the copy shows until then, in ns since 1970. The file leads from
// the next moment back to that one: a [change], and then steps. These can be carried out again, and also when files between the
// two are missing or were left out.
const pastDir = "past"

const (
	leastPast = 1 << 30 // bytes that all earlier moments may take, also if the volume is smaller
	fewPast   = 8       // so few moments are not merged any more to save room
)

// change says how the names of a volume were at a moment, as far as they differ from those at the next one. The zero Entry
// stands for a name that did not exist.
type change map[string]tree.Entry

// earlier is a moment that a copy remembers.
type earlier struct {
	at   time.Time
	size int64 // of its file, in bytes
}

func pastFile(at time.Time) string { return path.Join(pastDir, strconv.FormatInt(at.UnixNano(), 10)) }

// pastOf lists the earlier moments of the copy at root, the oldest first.
func pastOf(root *os.Root) (all []earlier, err error) {
	dir, err := root.Open(pastDir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	infos, err := dir.Readdir(-1)
	for _, info := range infos {
		if ns, err := strconv.ParseInt(info.Name(), 10, 64); err == nil {
			all = append(all, earlier{time.Unix(0, ns).UTC(), info.Size()})
		}
	}
	slices.SortFunc(all, func(a, b earlier) int { return a.at.Compare(b.at) })
	return all, err
}

// Past returns the moments that [Store.Rewind] can bring back, the oldest first. The last one is what the copy shows.
func Past(root *os.Root) (moments []time.Time, err error) {
	at, err := moment(root, namesFile)
	if err != nil || at.IsZero() {
		return nil, err
	}
	all, err := pastOf(root)
	for _, e := range all {
		if e.at.Before(at) {
			moments = append(moments, e.at)
		}
	}
	return append(moments, at), err
}

// remember writes down what the difference that is sure is about to replace. If this fails, nothing leads back to earlier
// moments any more.
func (s *Store) remember() error {
	at, err := moment(s.root, namesFile)
	if err != nil || at.IsZero() {
		return err
	}
	if _, err := s.root.Lstat(pastFile(at)); err == nil { // and a part of the difference may have been carried out
		return nil
	}
	before, err := s.namesIn(namesFile)
	if err != nil {
		return err
	}
	if s.most, err = s.mostPast(before); err != nil {
		return err
	}
	return s.record(at, s.most, func(r *recorder) error { return s.replaced(r, before) })
}

// orForget forgets all earlier moments if what keeps them fails, for instance because the disk is full. What the copy shows
// matters more.
func (s *Store) orForget(keep func() error) func() error {
	return func() error {
		err := keep()
		if err != nil && s.alive() == nil {
			return s.root.RemoveAll(pastDir)
		}
		return err
	}
}

// replaced has r write down all that the difference replaces.
func (s *Store) replaced(r *recorder, before map[string]tree.Entry) error {
	after, err := s.namesIn(sureFile)
	if err != nil {
		return err
	}
	names := change{}
	for name, e := range before {
		if after[name] != e {
			names[name] = e
		}
	}
	for name := range after {
		if _, ok := before[name]; !ok {
			names[name] = tree.Entry{}
		}
	}
	if err := gob.NewEncoder(r.out).Encode(names); err != nil {
		return err
	}
	old := &replacing{root: s.root, to: r}
	defer old.close()
	return s.read(difference, nil, old.keep)
}

// replacing reads what steps are about to replace.
type replacing struct {
	root *os.Root
	to   *recorder
	name string   // of the file of the last step
	file *os.File // nil if the copy does not have it
	data [unit]byte
}

func (o *replacing) close() {
	if o.file != nil {
		_ = o.file.Close() // it was only read
	}
	o.name, o.file = "", nil
}

// open goes on to another file, and writes down its size.
func (o *replacing) open(name string) (err error) {
	o.close()
	size := int64(-1)
	if o.file, err = o.root.Open(path.Join(filesDir, name)); err == nil {
		size, err = o.file.Seek(0, io.SeekEnd)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	o.name = name
	_, err = o.to.file(name, size)
	return err
}

// keep writes down what a step is about to replace.
func (o *replacing) keep(step tree.Step) error {
	if step.Name != o.name {
		if err := o.open(step.Name); err != nil {
			return err
		}
	}
	f := o.to.files[step.Name]
	from, to := int64(0), f.size
	switch step.Do {
	case tree.Resize:
		from = step.Entry.Size
	case tree.Write:
		from, to = step.Offset, min(to, step.Offset+step.Len())
	}
	for at := from - from%unit; at < to; at += unit {
		if f.has(at) {
			continue
		}
		n, err := o.file.ReadAt(o.data[:], at)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if err := o.to.write(f, tree.Step{Do: tree.Write, Name: step.Name, Offset: at, Data: o.data[:n]}); err != nil {
			return err
		}
	}
	return nil
}

// record makes the file of an earlier moment, of at most so many bytes.
func (s *Store) record(at time.Time, room int64, write func(*recorder) error) error {
	if err := s.root.Mkdir(pastDir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	name := path.Join(pastDir, newFile)
	f, err := s.root.Create(name)
	if err != nil {
		return err
	}
	buffer := bufio.NewWriterSize(f, 256<<10)
	r := &recorder{out: buffer, room: room, files: map[string]*recorded{}, alive: s.alive}
	if err := errors.Join(write(r), buffer.Flush(), f.Sync(), f.Close()); err != nil {
		return errors.Join(err, s.root.Remove(name))
	}
	return s.inOrder(s.rename(name, pastFile(at)), func() error { return syncFile(s.root, pastDir) })
}

// unit is what a recorder writes down at once, in bytes.
const unit = 8 << 10

// recorder writes down how files were. What it is told first of a part counts.
type recorder struct {
	out    *bufio.Writer
	room   int64 // for further bytes
	files  map[string]*recorded
	alive  func() error
	packer tree.Packer
}

// recorded is what a recorder has of a file.
type recorded struct {
	size   int64    // negative if the file did not exist
	blocks []uint64 // a bit for each unit
}

func (f *recorded) has(offset int64) bool {
	at := offset / unit
	return at/64 < int64(len(f.blocks)) && f.blocks[at/64]&(1<<(at%64)) != 0
}

// file says which size a file had. Negative means that it did not exist.
func (r *recorder) file(name string, size int64) (*recorded, error) {
	if f := r.files[name]; f != nil {
		return f, nil
	}
	f := &recorded{size: size}
	r.files[name] = f
	step := tree.Step{Do: tree.Resize, Name: name, Entry: tree.Entry{Size: size}}
	if size < 0 {
		step = tree.Step{Do: tree.Remove, Name: name}
	}
	return f, writeStep(r.out, step)
}

// write writes down a unit of a file, unless r has it.
func (r *recorder) write(f *recorded, step tree.Step) error {
	if step.Offset >= f.size || f.has(step.Offset) {
		return nil
	}
	at := step.Offset / unit
	f.blocks = append(f.blocks, make([]uint64, max(0, at/64+1-int64(len(f.blocks))))...)
	f.blocks[at/64] |= 1 << (at % 64)
	if left := f.size - step.Offset; step.Len() > left { // the file has grown since
		whole, err := new(tree.Packer).Unpack(step)
		if err != nil {
			return err
		}
		step = whole
		step.Data = step.Data[:left]
	}
	step = r.packer.Pack(step)
	if r.room -= int64(len(step.Data)); r.room < 0 {
		return errors.New("earlier moments would take too much room")
	}
	return errors.Join(r.alive(), writeStep(r.out, step))
}
