package events

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/disk"
	"github.com/exitae337/orchestergo/runtime/timing"
)

// Limits of the events on disk.
const (
	MaxDisk     = 20_000_000 // bytes of all files: about 50,000 events
	fileBytes   = 256 << 10  // of one file; readers hold one in memory
	writeEvery  = time.Second
	journalName = "%08d.events"
)

// A Journal has the events of a node on disk, also those of its earlier runs. If there are too many, it
// drops the oldest.
//
// Each line of its files has a checksum, the time of an event in milliseconds, and the event as JSON.
// Readers leave out damaged lines, so a crash costs the events of the last second at most.
type Journal struct {
	dir string
	log logrus.FieldLogger

	// Only Run uses these.
	file  *os.File // the last of files; nil before the first write, and after an error
	files []journalFile
	warn  bool // the last write did not fail
}

// journalFile is a file of a journal.
type journalFile struct {
	number int
	size   int64
}

// NewJournal returns the journal in a directory, which need not exist yet.
func NewJournal(dir string, log logrus.FieldLogger) *Journal {
	return &Journal{dir: dir, log: log, warn: true}
}

func (j *Journal) path(number int) string {
	return filepath.Join(j.dir, fmt.Sprintf(journalName, number))
}

// list returns the files by number, which is also the order of their events.
func (j *Journal) list() (all []journalFile, err error) {
	entries, err := os.ReadDir(j.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		var f journalFile
		if _, err := fmt.Sscanf(e.Name(), journalName, &f.number); err != nil || !e.Type().IsRegular() {
			continue
		}
		if info, err := e.Info(); err == nil { // otherwise it was just removed
			f.size = info.Size()
			all = append(all, f)
		}
	}
	slices.SortFunc(all, func(a, b journalFile) int { return cmp.Compare(a.number, b.number) })
	return all, err
}

// retryFull is the pause before the next try to write to a full disk.
const retryFull = 2 * time.Second

// Run writes the events of l to disk until ctx ends, and then those that are left. Nothing waits for it.
// If it cannot write, it says so, and goes on with the next events. If the disk is full, it tries the same ones again for as long
// as l has them.
func (j *Journal) Run(ctx context.Context, l *Log) error {
	defer func() { _ = j.close() }()
	for at := uint64(0); ; {
		news, ending := l.news.wait(), ctx.Err() != nil
		some, upto, ok := l.read(at, func(*api.Event) bool { return true })
		if !ok { // the disk was too slow
			at = l.oldest()
			continue
		}
		if len(some) > 0 {
			err := j.write(some)
			j.report(err)
			if disk.IsFull(err) && !ending {
				timing.Sleep(ctx, retryFull)
				continue
			}
		}
		var pause <-chan time.Time
		at = upto
		switch {
		case len(some) == eventBatch:
			continue
		case ending:
			return nil
		case len(some) > 0:
			news, pause = nil, time.After(writeEvery) // others that come soon are written together
		}
		select {
		case <-ctx.Done():
		case <-news:
		case <-pause:
		}
	}
}

// report logs the error of a write, but not again before a write has succeeded.
func (j *Journal) report(err error) {
	if err != nil && j.warn {
		j.log.WithError(err).WithField("dir", j.dir).Warn("events cannot be stored: after a restart, this node will not remember them")
	}
	j.warn = err == nil
}

// write appends events to the last file, and returns when they are on disk.
func (j *Journal) write(some []api.Event) (err error) {
	b := []byte{'\n'} // ends a line that a crash or a full disk has cut
	for _, e := range some {
		b, err = appendLine(b, e)
		if err != nil {
			return err
		}
	}
	if err := j.makeRoom(int64(len(b))); err != nil {
		return err
	}
	last := &j.files[len(j.files)-1]
	n, err := j.file.Write(b)
	if disk.IsFull(err) && j.file.Truncate(last.size) == nil { // otherwise the next try would repeat some events
		n = 0
	}
	last.size += int64(n)
	if err = errors.Join(err, j.file.Sync()); err != nil {
		return errors.Join(err, j.close())
	}
	return nil
}

// makeRoom opens the file for the next size bytes, and removes the oldest files if all would be too large.
func (j *Journal) makeRoom(size int64) (err error) {
	if j.file == nil {
		if err := os.MkdirAll(j.dir, 0o700); err != nil {
			return err
		}
		j.files, err = j.list()
		if err != nil {
			return err
		}
	}
	total := size
	for _, f := range j.files {
		total += f.size
	}
	for len(j.files) > 1 && total > MaxDisk {
		if err := os.Remove(j.path(j.files[0].number)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		total -= j.files[0].size
		j.files = j.files[1:]
	}
	last := len(j.files) - 1
	if last >= 0 && j.files[last].size+size <= fileBytes {
		if j.file == nil {
			j.file, err = os.OpenFile(j.path(j.files[last].number), os.O_WRONLY|os.O_APPEND, 0o600)
		}
		return err
	}
	next := journalFile{number: 1}
	if last >= 0 {
		next.number = j.files[last].number + 1
	}
	if err := j.close(); err != nil {
		return err
	}
	j.file, err = os.OpenFile(j.path(next.number), os.O_WRONLY|os.O_APPEND|os.O_CREATE|os.O_EXCL, 0o600)
	if err == nil {
		j.files = append(j.files, next)
	}
	return err
}

func (j *Journal) close() error {
	if j.file == nil {
		return nil
	}
	f := j.file
	j.file = nil
	return f.Close()
}

// appendLine appends the line for e to b.
func appendLine(b []byte, e api.Event) ([]byte, error) {
	text, err := json.Marshal(e)
	if err != nil {
		return b, fmt.Errorf("encode an event: %w", err)
	}
	text = append(strconv.AppendInt(nil, e.Time.UnixMilli(), 10), append([]byte{' '}, text...)...)
	b = fmt.Appendf(b, "%08x ", crc32.ChecksumIEEE(text))
	return append(append(b, text...), '\n'), nil
}

// cutLine returns the time and the JSON of a line. Ok is false if the line is damaged.
func cutLine(line []byte) (at time.Time, text []byte, ok bool) {
	sum, rest, _ := bytes.Cut(line, []byte{' '})
	if string(sum) != fmt.Sprintf("%08x", crc32.ChecksumIEEE(rest)) {
		return at, nil, false
	}
	ms, text, _ := bytes.Cut(rest, []byte{' '})
	n, err := strconv.ParseInt(string(ms), 10, 64)
	return time.UnixMilli(n), text, err == nil
}
