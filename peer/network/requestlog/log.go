// Package requestlog keeps the requests that one node has served at domains.
//
//	l := requestlog.New(dir, log)
//	l.Set(mode, projectOf)   // whenever the table has changed
//	l.Add(request, outcome)  // at the end of each request
//	l.Read(ctx, query, each)
//	l.Close()
//
// A request never waits for the disk. Its line goes to a buffer, which is written within a second. What the disk does not take is
// counted, and readers are told of the gap. They read only the files, so they also see what an old agent writes there after a reload.
package requestlog

import (
	"encoding/json"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/logs/logfiles"
	"github.com/exitae337/orchestergo/peer/network/httpproxy"
)

const (
	maxDisk    = 50_000_000 // bytes of all files
	fileBytes  = 1 << 20    // of one file; readers hold one in memory
	batchBytes = 128 << 10  // so much is written without waiting for writeEvery
	maxPending = 4 << 20    // bytes that can wait for a slow disk
	writeEvery = time.Second
	closeTime  = 2 * time.Second // how long Close waits for the disk
)

// A Log is the request log of a node. It is safe for concurrent use.
type Log struct {
	log      logrus.FieldLogger
	settings atomic.Pointer[settings] // never nil
	lingers  atomic.Bool

	writing sync.Mutex // held during a write, and guards files and spare
	files   logfiles.Dir
	spare   []byte // the buffer of the last write

	mu      sync.Mutex // guards the rest, and is never held during I/O
	pending batch
	timer   *time.Timer // writes pending
	lost    gap         // not yet in the files
	closed  bool
}

type settings struct {
	mode      api.RequestLogMode
	projectOf func(job string) string
}

// A batch is the lines of one write.
type batch struct {
	lines    []byte
	requests int
}

// New returns the log in a directory, which need not exist yet. It is off until Set is called.
func New(dir string, log logrus.FieldLogger) *Log {
	l := &Log{log: log, files: logfiles.Dir{Path: dir, Pattern: "%08d.requests", FileBytes: fileBytes, MaxBytes: maxDisk}}
	l.Set(api.RequestLogOff, nil)
	return l
}

// Set says what is logged from now on, and to which project each job belongs.
func (l *Log) Set(mode api.RequestLogMode, projectOf func(job string) string) {
	l.settings.Store(&settings{mode, projectOf})
}

// Add logs a request that has ended. It never waits for the disk.
func (l *Log) Add(r *http.Request, o httpproxy.Outcome) {
	s := l.settings.Load()
	if s.mode == api.RequestLogOff {
		return
	}
	request := s.describe(r, o)
	text := appendRequest(make([]byte, 0, 512), &request) // most fit, and then need no allocation
	l.mu.Lock()
	defer l.mu.Unlock()
	before := len(l.pending.lines)
	switch {
	case l.closed:
		return
	case before >= maxPending:
		l.lost.add(1, "the disk is too slow")
		return
	case before == 0:
		l.timer = time.AfterFunc(writeEvery, l.flush)
	}
	l.pending.lines = logfiles.AppendLine(l.pending.lines, time.Now().UnixNano(), text)
	l.pending.requests++
	if before < batchBytes && len(l.pending.lines) >= batchBytes {
		l.timer.Reset(0)
	}
}

// flush writes the pending lines, and a note of those that were lost.
func (l *Log) flush() {
	l.writing.Lock()
	defer l.writing.Unlock()
	b, lost := l.take()
	if lost.Requests > 0 {
		text, _ := json.Marshal(entry{Gap: &lost}) // it has only a string and a number
		b.lines = logfiles.AppendLine(b.lines, time.Now().UnixNano(), text)
	}
	if len(b.lines) == 0 {
		return
	}
	err := l.write(b.lines)
	if cap(b.lines) <= 2*batchBytes {
		l.spare = b.lines[:0]
	}
	if err != nil && lost.Requests == 0 {
		l.log.WithError(err).Warn("failed to write the request log; requests are still served")
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.lost.add(b.requests, err.Error())
		return
	}
	l.lost.Requests -= lost.Requests
}

// take returns the pending lines, and what was lost so far. The caller holds l.writing.
func (l *Log) take() (batch, gap) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pending.requests == 0 {
		return batch{}, l.lost
	}
	b := l.pending
	l.pending = batch{lines: l.spare}
	l.spare = nil
	l.timer.Stop()
	return b, l.lost
}

// write appends lines to the files. The directory is missing at first, and after a user has deleted the log.
func (l *Log) write(lines []byte) error {
	err := l.files.Append(lines)
	if !errors.Is(err, fs.ErrNotExist) || l.lingers.Load() {
		return err
	}
	if err := os.MkdirAll(l.files.Path, 0o700); err != nil {
		return err
	}
	return l.files.Append(lines)
}

// Linger prepares l for an old agent. That never makes the directory anew, since its successor may have deleted it to leave the cluster.
func (l *Log) Linger() {
	_ = os.Mkdir(l.files.Path, 0o700) // if it is still missing, the next write says so
	l.lingers.Store(true)
}

// Close writes what is pending, unless the disk hangs. Later requests are not logged.
func (l *Log) Close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	written := make(chan struct{})
	go func() {
		defer close(written)
		l.flush()
	}()
	select {
	case <-written:
	case <-time.After(closeTime):
	}
}
