package requests

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// A logMerge sorts the lines of several sources by time. It holds one line of each source. The
// source reads one more, and then waits until its line is taken. So a slow reader or a fast writer
// costs neither memory nor lines.
type logMerge struct {
	open    []*logSource
	midLine *logSource // the source that has shown only a part of its last line, or nil
}

// logSource is one run of a task's program, whose lines come in order.
type logSource struct {
	task    logTask
	options api.LogOptions
	taken   chan struct{} // its line was taken, and it may hand over the next
	read    atomic.Int64  // lines that its node has sent

	line     api.LogLine
	full     bool      // line is set
	until    time.Time // how long the lines of other sources wait for its next line
	earliest time.Time // if it has waited for its turn: the time before which it has no lines
	last     time.Time // the time of its last line that was shown
	received int64     // lines that the merge has had
	answered bool      // its node answered
	away     bool      // its node is away, and may come back
	resumed  bool      // it was read before its node was away
}

// next returns the source with the oldest line, once no other source can have an older one. Until
// then first is nil, and wait is how long that can take at most. If no source has a line, wait is
// 0.
func (m *logMerge) next(now time.Time) (first *logSource, wait time.Duration) {
	// The pieces of a long line stay together, unless the rest is late.
	if s := m.midLine; s != nil && slices.Contains(m.open, s) {
		if s.full {
			return s, 0
		}
		if wait := s.until.Sub(now); wait > 0 {
			return nil, wait
		}
	}

	for _, s := range m.open {
		if s.full && (first == nil || s.line.Time.Before(first.line.Time)) {
			first = s
		}
	}
	if first == nil {
		return nil, 0
	}

	for _, s := range m.open {
		if !s.full && !s.earliest.After(first.line.Time) {
			wait = max(wait, s.until.Sub(now))
		}
	}
	if wait > 0 {
		return nil, wait
	}
	return first, 0
}

// noteShown records that the line of s has been passed on.
func (m *logMerge) noteShown(s *logSource) {
	m.midLine = nil
	if s.line.Partial {
		m.midLine = s
	}
}
