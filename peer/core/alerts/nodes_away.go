package alerts

import (
	"fmt"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Away reports whether the list says that n is away. That alert counts the tasks that wait for n, so they need none of their own. A node
// that restarts is not away while the others wait for it. Nor is one that was drained and has no tasks: it is off on purpose.
func Away(w *world.World, n *world.Node) bool {
	return isMember(n) && n.PresenceAt(w.Now, 0) == world.Gone && !drained(n)
}

func drained(n *world.Node) bool { return n.Record != nil && n.Record.Draining && n.Tasks == 0 }

// Ready returns nil if w is complete enough for a list, and otherwise a NotReady error. A node that has just started may not have seen
// all members yet, and cannot tell whether these are away.
func Ready(w *world.World) error {
	if err := w.Ready(); err != nil {
		return err
	}
	for _, n := range w.Nodes {
		if isMember(n) && !n.Alive && !n.Restarting && !drained(n) && w.Now.Before(n.UnknownUntil) {
			return world.NotReadyError(w.NodeName, reason.New(reason.MemberUnheard, w.NameOf(n.ID)))
		}
	}
	return nil
}

// stranded counts the wanted tasks that a node had when it went away, and that no other node has taken.
type stranded struct {
	failOver int // their volumes are about to fail over
	tied     int // they start nowhere else unless a user says so
	free     int // any node with room may take them
}

// awayAlerts returns an alert for each node that is away.
func awayAlerts(w *world.World) (out []api.Alert) {
	away := map[api.NodeID]*stranded{}
	for id, n := range w.Nodes {
		if Away(w, n) {
			away[id] = &stranded{}
		}
	}
	if len(away) == 0 {
		return nil
	}
	countStranded(w, away)
	for id, s := range away {
		n := w.Nodes[id]
		a := nodeAlert(w, n, api.AlertNodeAway)
		var message *reason.Reason
		switch {
		case *s != stranded{}:
			message, a.Command = reason.New(reason.AwayWithTasks, a.Node, s), reason.ShowTasksOn+argument(w, n)
		case w.SeesHalf():
			message, a.Command = reason.New(reason.AwayIdle, a.Node), reason.ForgetNode+argument(w, n)
		default: // it may be this node that is cut off
			message, a.Command = reason.New(reason.AwayBare, a.Node), reason.ShowNodes
		}
		a.Since, a.Message = n.AbsentSince, message.String()
		out = append(out, a)
	}
	return out
}

// countStranded counts the tasks of each node in away.
func countStranded(w *world.World, away map[api.NodeID]*stranded) {
	for _, j := range w.CurrentJobs() {
		for i := range w.Wanted(j) {
			k := j.Slot(i)
			a := w.Slots(k)
			if a == nil || a.State.Final() || away[a.Owner()] == nil {
				continue
			}
			switch s, bound := away[a.Owner()], w.AbsentHolders(j, k) != nil; {
			case bound && status.FailsOver(w, j, k):
				s.failOver++
			case bound || j.Spec.Frozen() || j.Lifecycle().AtMostOnce:
				s.tied++
			default:
				s.free++
			}
		}
	}
}

// String says how many tasks there are, and what becomes of them.
func (s stranded) String() string {
	all := s.failOver + s.tied + s.free
	var parts []string
	add := func(count int, future string) {
		if count == all {
			parts = append(parts, "which will "+future)
		} else if count > 0 {
			parts = append(parts, fmt.Sprintf("%d will %s", count, future))
		}
	}
	add(s.tied, reason.WillStay)
	add(s.failOver, reason.WillFailOver)
	add(s.free, reason.WillMove)
	tasks := fmt.Sprintf("%d tasks", all)
	if all == 1 {
		tasks = "1 task"
	}
	if len(parts) == 1 {
		return tasks + ", " + parts[0]
	}
	return tasks + ": " + strings.Join(parts, ", ")
}
