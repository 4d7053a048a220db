package events

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/logs/logfiles"
	"github.com/exitae337/orchestergo/runtime/util/disk"
	"github.com/exitae337/orchestergo/runtime/util/timing"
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
// Each line of its files has the time of an event in milliseconds, and the event as JSON.
// A crash costs the events of the last second at most.
type Journal struct {
	files logfiles.Dir
	log   logrus.FieldLogger
	warn  bool // the last write did not fail; only Run uses it
}

// NewJournal returns the journal in a directory, which need not exist yet.
func NewJournal(dir string, log logrus.FieldLogger) *Journal {
	files := logfiles.Dir{Path: dir, Pattern: journalName, FileBytes: fileBytes, MaxBytes: MaxDisk, Sync: true}
	return &Journal{files: files, log: log, warn: true}
}

// retryFull is the pause before the next try to write to a full disk.
const retryFull = 2 * time.Second

// Run writes the events of l to disk until ctx ends, and then those that are left. Nothing waits for it.
// If it cannot write, it says so, and goes on with the next events. If the disk is full, it tries the same ones again for as long
// as l has them.
func (j *Journal) Run(ctx context.Context, l *Log) error {
	release := timing.NewTicker(time.Minute)
	defer release.Stop()

	var lastLost uint64 // the number of the last event that could not be written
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
			if err != nil {
				lastLost = upto
			}
		}
		var pause <-chan time.Time
		at = upto
		switch {
		case len(some) == eventBatch:
			continue
		case ending:
			return nil // the end of ctx is no failure
		case len(some) > 0:
			news, pause = nil, time.After(writeEvery) // others that come soon are written together
		}
		select {
		case <-ctx.Done():
		case <-news:
		case <-pause:
		case <-release.C():
			l.release(lastLost, at)
		}
	}
}

// report logs the error of a write, but not again before a write has succeeded.
func (j *Journal) report(err error) {
	if err != nil && j.warn {
		j.log.WithError(err).WithField("dir", j.files.Path).
			Warn("failed to store events; this node will lose them when it restarts")
	}
	j.warn = err == nil
}

// write appends events to the last file, and returns when they are on disk.
func (j *Journal) write(some []api.Event) error {
	var lines []byte
	for _, e := range some {
		text, err := json.Marshal(e)
		if err != nil {
			return fmt.Errorf("cannot encode an event: %w", err)
		}
		lines = logfiles.AppendLine(lines, e.Time.UnixMilli(), text)
	}
	if err := os.MkdirAll(j.files.Path, 0o700); err != nil {
		return err
	}
	return j.files.Append(lines)
}
