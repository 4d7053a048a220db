package requests

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// MergeLogs merges sources whose next line is always available at once. Each time in silent stands
// for another open source that has no line until then. MergeLogs also returns how long it waited
// for these.
func MergeLogs(sources [][]api.LogLine, silent []time.Time, now time.Time) (out []api.LogLine, waited time.Duration) {
	var m logMerge
	for _, until := range silent {
		m.open = append(m.open, &logSource{until: until})
	}
	for _, lines := range sources {
		s := &logSource{taken: make(chan struct{}, 1)}
		m.open = append(m.open, s)
		s.feed(lines)
	}
	for {
		first, wait := m.next(now.Add(waited))
		if first == nil && wait == 0 {
			return out, waited
		}
		waited += wait
		if first == nil {
			continue
		}
		out = append(out, first.line)
		m.noteShown(first)
		i := slices.IndexFunc(sources, func(lines []api.LogLine) bool { return len(lines) > 0 && lines[0] == first.line })
		sources[i] = sources[i][1:]
		first.feed(sources[i])
	}
}

// feed gives s the first of lines, or marks it as empty.
func (s *logSource) feed(lines []api.LogLine) {
	s.full = len(lines) > 0
	if s.full {
		s.line = lines[0]
	}
}

var SplitTail = splitTail
