package process

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// logLimit says when the oldest output of an attempt is dropped. The sizes are in bytes on the
// disk, and count stdout and stderr together.
type logLimit struct {
	most int64 // beyond this, output is dropped
	keep int64 // what is left then; one stream leaves half of it to the other if that needs it
	step int64 // only whole steps are dropped; a multiple of the file system's blocks
}

// taskLogs is the limit for the logs of each attempt. It keeps as much as the Docker driver does, which has three files of 10 MB and
// drops one of them at a time.
var taskLogs = logLimit{most: 30e6, keep: 20e6, step: 1 << 20}

const (
	limitEvery = time.Second // how often to check the sizes of logs that grow fast
	quietEvery = 5           // every so many checks, all other logs are checked too

	// dropAtOnce is how many bytes are dropped at a time. The task cannot write during that, so
	// it is little.
	dropAtOnce = 16 << 20

	// maxLogOffset is far below the largest file that any file system takes. A file keeps its
	// length when its beginning is dropped, and a task could not write beyond the largest.
	maxLogOffset = 1 << 40
)

// streams names the outputs of a task. Each has a file with that name and the ending .log.
var streams = [2]string{"stdout", "stderr"}

// limitLogs keeps the logs of all attempts within taskLogs until ctx ends. That includes those
// that have ended, since they may have written much while no agent was there. Most tasks write
// little, and it takes a while to check thousands. So it checks more often only those that had too much the last time.
func (d *Driver) limitLogs(ctx context.Context) {
	var next []*attempt
	var finished map[*attempt]bool // the ended attempts whose logs are within the limit for good
	warned := false
	for polls := 0; ; polls++ {
		var err error
		wasFinished := finished
		if polls%quietEvery == 0 {
			next, err = d.attempts()
			finished = make(map[*attempt]bool, len(next))
		}
		var busy []*attempt
		for _, a := range next {
			if wasFinished[a] {
				finished[a] = true
				continue
			}

			dropped, fault := d.cutLogs(a.dir, taskLogs)
			finished[a] = a.end != nil && !dropped && fault == nil
			if dropped {
				busy = append(busy, a)
			}
			if fault != nil && !errors.Is(fault, fs.ErrNotExist) { // it may be removed meanwhile
				err = fault
			}
		}
		next = busy
		if err != nil && !warned {
			d.cfg.Log.WithError(err).Warn("cannot limit the logs of tasks, which may fill the disk")
			warned = true
		}
		if !timing.Sleep(ctx, timing.OnGrid(limitEvery)) {
			return
		}
	}
}

// cutLogs drops the oldest output of the attempt in dir if it has more than l allows. It reports
// whether it did.
func (d *Driver) cutLogs(dir string, l logLimit) (dropped bool, err error) {
	var infos [len(streams)]fs.FileInfo
	var used [len(streams)]int64
	for i, stream := range streams {
		info, err := os.Stat(logPath(dir, stream))
		if err != nil {
			return false, err
		}
		infos[i], used[i] = info, info.Size()
		if s, ok := info.Sys().(*syscall.Stat_t); ok {
			used[i] = min(used[i], s.Blocks*512) // without what was dropped before
		}
	}
	if used[0]+used[1] <= l.most {
		return false, nil
	}
	var faults []error
	for i, info := range infos {
		keep := max(l.keep/2, l.keep-used[1-i])
		if end := (info.Size() - keep) / l.step * l.step; end > 0 {
			faults = append(faults, d.dropOutput(filepath.Join(dir, info.Name()), end, info.ModTime()))
		}
	}
	return true, errors.Join(faults...)
}

// HasRotatedLog implements [runtime.LogRotator]. It does not notice that a file was emptied.
func (d *Driver) HasRotatedLog(_ context.Context, id string) bool {
	a, err := d.load(id)
	if err != nil {
		return false
	}

	return slices.ContainsFunc(streams[:], func(stream string) bool {
		f, err := os.Open(logPath(a.dir, stream))
		if err != nil {
			return false
		}
		defer f.Close()
		return nextData(f, 0) > 0
	})
}

// dropOutput frees the disk space of the first end bytes of a log, whose last write was at the time
// written. If the file system cannot do that, or readers could not see it, it empties the file.
func (d *Driver) dropOutput(path string, end int64, written time.Time) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	d.dropping.Lock()
	defer d.dropping.Unlock()
	for from := nextData(f, 0); from < end && err == nil; from += dropAtOnce {
		err = punchHole(f, from, min(dropAtOnce, end-from))
	}
	if errors.Is(err, errors.ErrUnsupported) || err == nil && (end > maxLogOffset || nextData(f, 0) < end) {
		err = f.Truncate(0)
	}
	if err == nil {
		err = os.Chtimes(path, time.Time{}, written) // Logs estimates the times of lines by it
	}
	if err != nil {
		return fmt.Errorf("cannot trim the task's log: %w", err)
	}
	return nil
}
