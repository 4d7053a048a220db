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

// A node is short of memory when its free memory falls below both 1/lowShare of the total and lowMemory. It recovers at a threshold that is
// 25% higher.
const (
	lowMemory        = 1 << 30
	lowMemoryGrace   = 3 * time.Minute // how long a shortage lasts before it is reported
	lowMemoryRefresh = 5 * time.Minute // how often the reported numbers are refreshed; each change is sent to all nodes
	namedUsers       = 3
)

// MemoryWatch detects a sustained memory shortage on this node. The zero value is ready to use.
type MemoryWatch struct {
	since  time.Time // when the shortage began, or zero
	fact   LowMemory
	factAt time.Time // when fact was made; zero while the shortage is not reported
}

// Observe takes the node's latest memory sample and returns a condition if memory has been low for at least lowMemoryGrace. Otherwise it
// returns nil.
func (m *MemoryWatch) Observe(s world.MemorySample, capacity api.Bytes, listing action.Listing, now time.Time) []Condition {
	// Prefer the kernel's numbers if they apply, because working sets include caches that the kernel can drop.
	free := s.Free(capacity)
	if s.Total > 0 && s.Total <= capacity {
		free, capacity = s.Available, s.Total
	}

	// Raise the threshold once the shortage is reported, to prevent flapping.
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

	// Refresh the numbers only occasionally, because each change is sent to all nodes.
	if now.Sub(m.factAt) >= lowMemoryRefresh {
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

// NoMemoryLimit returns the condition to report when this node's engine ignores memory limits. The condition lists the Docker jobs that set
// a limit and run on this node. If there are none, the result is nil.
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
	return []Condition{{Fact: UnlimitedMemory{formatNames(jobs)}}}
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
