package year

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// files are the regular files of a volume: the content by path.
type files map[string]string

// version is a file with one of its contents. The task never writes the same content twice.
type version struct{ path, content string }

func (v version) String() string {
	head, _, _ := strings.Cut(v.content[:min(len(v.content), 8)], " ")
	return fmt.Sprintf("%s(%q %dB %04x)", v.path, head, len(v.content), crc32.ChecksumIEEE([]byte(v.content))&0xffff)
}

// versions lists the files by path.
func (f files) versions() (out []version) {
	for _, path := range slices.Sorted(maps.Keys(f)) {
		out = append(out, version{path, f[path]})
	}
	return out
}

func (f files) String() string { return fmt.Sprint(f.versions()) }

// without returns the files that o lacks, or has with another content.
func (f files) without(o files) files {
	out := maps.Clone(f)
	maps.DeleteFunc(out, func(path, content string) bool { return o[path] == content })
	return out
}

// read returns the files below dir. A directory that is missing has none.
func read(dir string) (files, error) {
	out := files{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			var b []byte
			b, err = os.ReadFile(path)
			out[strings.TrimPrefix(path, dir+"/")] = string(b)
		}
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return out, err
}

// The files of the task.
const (
	marker  = "id"     // is written to an empty volume and never deleted, so that a volume in use is never empty
	table   = "table"  // has several pages, which are overwritten one at a time
	photos  = "photos" // is a directory with most of the bytes
	pageLen = 8 << 10
)

// fresh returns a content of about that size that no file has had.
func (m *model) fresh(size int) string {
	m.writes++
	word := fmt.Sprintf("w%d ", m.writes)
	return strings.Repeat(word, size/len(word)+1)[:max(size, len(word))]
}

// store makes dir, which has the files was, have the files now. It overwrites files in place, and renames those whose content
// has only got another path.
func store(dir string, was, now files) (err error) {
	gone := was.without(now)
	maps.DeleteFunc(gone, func(path, _ string) bool { _, stays := now[path]; return stays })
	for _, v := range now.without(was).versions() {
		path := filepath.Join(dir, v.path)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o755))
		if i := slices.IndexFunc(gone.versions(), func(old version) bool { return old.content == v.content }); i >= 0 {
			from := gone.versions()[i].path
			err = errors.Join(err, os.Rename(filepath.Join(dir, from), path))
			delete(gone, from)
			continue
		}
		err = errors.Join(err, os.WriteFile(path, []byte(v.content), 0o644), os.Chtimes(path, time.Time{}, time.Now()))
	}
	for path := range gone {
		err = errors.Join(err, os.Remove(filepath.Join(dir, path)))
	}
	return err
}

// write has the task change a few files, if it runs.
func (c *cluster) write() {
	c.change("writes", func(f files) {
		pages := f[table]
		if len(pages) < 3*pageLen {
			pages = c.model.fresh(3 * pageLen)
		}
		at := c.rand.IntN(3) * pageLen
		f[table] = pages[:at] + c.model.fresh(pageLen) + pages[at+pageLen:]
		f[fmt.Sprint("notes/", c.rand.IntN(4))] = c.model.fresh(10 + c.rand.IntN(200))
		f[fmt.Sprint(photos, "/", c.model.writes)] = c.model.fresh(2 * pageLen)
		from, to := fmt.Sprint("notes/", c.rand.IntN(8)), fmt.Sprint("notes/", c.rand.IntN(8))
		if content, ok := f[from]; ok && f[to] == "" {
			delete(f, from)
			f[to] = content
		}
	})
}

// deleteMost has the task delete all but one small file, if it runs.
func (c *cluster) deleteMost() {
	c.change("deletes", func(f files) { maps.DeleteFunc(f, func(path, _ string) bool { return path != marker }) })
}

// change has the task edit its files, if it runs.
func (c *cluster) change(verb string, edit func(files)) {
	c.pass(time.Millisecond) // so that no moment lies between two changes
	for c.writer() != nil && c.writer().Volumes.Frozen.Load() > 0 {
		c.pass(time.Millisecond)
	}
	m := c.writer()
	if m == nil {
		return
	}
	dir := m.Volumes.DirOf(volume)
	was, err := read(dir)
	c.must(err)
	now := maps.Clone(was)
	edit(now)
	c.must(store(dir, was, now))
	c.note("the task on %s %s: +%v -%v", m, verb, now.without(was), was.without(now))
	c.model.changed(was, now)
}

// writer returns the machine on which a container may write to the volume, or nil.
func (c *cluster) writer() *machine { return first(c.writers()) }

func (c *cluster) writers() []*machine {
	return c.those(func(m *machine) bool { return len(m.Volumes.Writers(volume)) > 0 })
}

// filesOn returns what a volume has on a machine.
func (c *cluster) filesOn(m *machine, name string) files {
	dir := m.Volumes.DirOf(name)
	if dir == "" {
		return files{}
	}
	f, err := read(dir)
	c.must(err)
	return f
}
