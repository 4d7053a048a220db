package progress

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// How long a wait goes on while the container engine that has to act does not answer. A task that may run
// elsewhere gets another node in the meantime.
const (
	engineWait    = 20 * time.Second
	elsewhereWait = 90 * time.Second
)

// engineAway reports whether a node that is ready cannot use a driver that it had, as while its engine restarts.
func engineAway(ctx context.Context, c api.Service, driver string) (bool, error) {
	nodes, err := c.Nodes(ctx)
	return slices.ContainsFunc(nodes, func(n api.Node) bool { return n.Status == api.NodeReady && slices.Contains(n.Unusable, driver) }), err
}

// asFarAsKnown begins the Reason of a running task whose node is away. Nodes of earlier releases say it only there,
// and not in Task.Unknown.
const asFarAsKnown = "still runs as far as is known: "

// withUnknown returns t with Unknown set if its Reason says that nobody knows whether it runs.
func withUnknown(t api.Task) api.Task {
	if why, ok := strings.CutPrefix(t.Reason, asFarAsKnown); ok && t.Unknown == "" {
		t.Unknown = why
	}
	return t
}

// awaitsNode reports whether nobody knows how t stands because of its node, and not of the engine there. That ends by
// itself: the node comes back, or the task is lost and starts elsewhere.
func awaitsNode(t api.Task) bool { return strings.HasPrefix(t.Unknown, "node ") }

// A silence is what a wait remembers of engines that do not answer.
type silence struct {
	since time.Time // zero if all answer, or something still happens
	seen  string    // attempts and states of the tasks
	why   string
}

// lasts is called at each look with the tasks that have yet to change. It reports whether nothing has happened
// for so long, because of an engine that does not answer, that waiting is of no use.
func (s *silence) lasts(now time.Time, tasks []api.Task) bool {
	var seen strings.Builder
	why, patience := "", elsewhereWait
	for _, t := range tasks {
		fmt.Fprintln(&seen, t.Attempt, t.State, t.Unknown == "")
		if t.Unknown == "" || awaitsNode(t) {
			continue
		}
		why = cmp.Or(why, t.Unknown)
		if t.Home != "" || t.State == api.Stopping || t.Desired == "stopped" {
			patience = engineWait
		}
	}
	if why == "" || seen.String() != s.seen {
		*s = silence{seen: seen.String()}
	}
	if s.why = why; why != "" && s.since.IsZero() {
		s.since = now
	}
	return why != "" && now.Sub(s.since) >= patience
}
