package alerts

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A node is short of memory when less than one lowShare-th of it is free, and less than lowMemory. It has enough again with a quarter more.
const (
	lowMemory      = 1 << 30
	lowMemoryGrace = 3 * time.Minute // how long a shortage lasts before it is reported
	lowMemoryAnew  = 5 * time.Minute // how long its figures stay, since each change is sent to all nodes
	namedUsers     = 3
)

// MemoryWatch finds out whether this node has long been short of memory. The zero value is ready to use.
type MemoryWatch struct {
	since  time.Time // when the shortage began, or zero
	fact   LowMemory
	factAt time.Time // when fact was made; zero while the shortage is not reported
}

// Observe returns the condition that a node with that capacity is short of memory, or nothing. S is its latest sample.
func (m *MemoryWatch) Observe(s world.MemorySample, capacity api.Bytes, listing action.Listing, now time.Time) []Condition {
	free := s.Free(capacity)
	if s.Total > 0 && s.Total <= capacity { // the kernel knows best: working sets include caches that it can drop
		free, capacity = s.Available, s.Total
	}

	limit := min(capacity/lowShare, lowMemory)
	if !m.factAt.IsZero() {
		limit += limit / 4
	}

	if free >= limit {
		*m = MemoryWatch{}
		return nil
	}

	m.since = cmp.Or(m.since, now)
	if now.Sub(m.since) < lowMemoryGrace {
		return nil
	}

	if now.Sub(m.factAt) >= lowMemoryAnew {
		m.fact = LowMemory{Free: free, Size: capacity, Users: largestUsers(s, capacity, listing)}
		m.factAt = now
	}
	return []Condition{{Fact: m.fact, Since: m.since}}
}

// largestUsers names the jobs and other programs that use most of a node's memory: "db (900MiB), programs outside orch (80MiB)".
func largestUsers(s world.MemorySample, capacity api.Bytes, listing action.Listing) string {
	uses := map[string]api.Bytes{}
	if s.Other(capacity) > 0 {
		uses["programs outside orch"] = s.Other(s.Total)
	}
	for _, c := range listing.Containers {
		if b := s.Tasks[c.ID]; b > 0 {
			uses[c.Labels.Job] += b
		}
	}

	names := slices.SortedFunc(maps.Keys(uses), func(a, b string) int { return cmp.Or(cmp.Compare(uses[b], uses[a]), cmp.Compare(a, b)) })
	var words []string
	for _, name := range names[:min(len(names), namedUsers)] {
		words = append(words, fmt.Sprintf("%s (%s)", name, uses[name]))
	}
	return strings.Join(words, ", ")
}

// NoMemoryLimit returns the condition of a node whose engine drops limits of memory: the jobs that have one, and run there. Without
// such a job nothing is wrong.
func NoMemoryLimit(w *world.World) []Condition {
	var jobs []string
	for name, j := range w.Index.Jobs {
		hasLimit := j.Spec.Driver == "docker" && j.Spec.Limits.Memory > 0
		if hasLimit && runsHere(w, name) {
			jobs = append(jobs, name)
		}
	}
	if len(jobs) == 0 {
		return nil
	}
	return []Condition{{Fact: UnlimitedMemory{inWords(jobs)}}}
}

// runsHere reports whether this node starts or runs a task of the named job.
func runsHere(w *world.World, job string) bool {
	for _, a := range w.Index.Slots[job] {
		if a.Owner() == w.Self && !a.State.Final() {
			return true
		}
	}
	return false
}
