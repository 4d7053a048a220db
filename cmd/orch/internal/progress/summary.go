package progress

import (
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// summary counts the tasks: "2/3 running: 1 pending" or, during an update, "3/3 running, 1 up to date: 2 to be replaced".
func (s Status) summary() string {
	n := s.count()
	done, open := n.done, s.describeOpen(n)
	if s.nowhere() && !s.Stopped() {
		return "no eligible node"
	}
	if s.Job.OnlyRoutes() && len(open) == 0 {
		return "routes domains only, no tasks needed"
	}
	if len(s.Tasks) == 0 && s.wanted() == 0 {
		if len(open) == 0 {
			return "all tasks stopped"
		}
		return open[0]
	}
	word := api.Running
	if s.completes() || done > 0 && !slices.ContainsFunc(s.Tasks, func(t api.Task) bool { return t.State != api.Complete }) {
		word = api.Complete
	}
	total := max(s.wanted(), len(s.Tasks))
	text := fmt.Sprintf("%d/%d %s", done, total, word)
	if serving := s.serving(); word == api.Running && serving > done-n.held {
		text = fmt.Sprintf("%d/%d running, %d up to date", serving, total, done-n.held)
	}
	if len(open) > 0 {
		text += ": " + strings.Join(open, ", ")
	}
	return text
}

// A tally has each task of a job in one of its counts.
type tally struct {
	done    int
	held    int // those of done that keep the earlier version beside canaries
	replace int // done, but of an old template
	sick    int // running, and not healthy yet
	fresh   int // running, and still watched
	unknown int
	failing []string              // the health reports of those that are watched and unhealthy
	deaf    []string              // the reasons of those that do not listen where the old tasks have served
	by      map[api.TaskState]int // all others
}

func (s Status) count() tally {
	n := tally{by: map[api.TaskState]int{}}
	for _, t := range s.Tasks {
		switch {
		case t.Unknown != "":
			n.unknown++
		case t.State == api.Running && t.Unproven && t.Health == "unhealthy":
			n.failing = append(n.failing, output.Clean(t.HealthReport))
		case t.State == api.Running && s.unhealthy(t):
			n.sick++
		case t.ReasonCode == api.ReasonLacksPort:
			n.deaf = append(n.deaf, output.Clean(t.Reason))
		case t.State == api.Running && t.Unproven:
			n.fresh++
		case !s.isDone(t):
			n.by[t.State]++
		case s.isOld(t):
			n.replace++
		default:
			n.done++
			if t.Held {
				n.held++
			}
		}
	}
	return n
}

// describeOpen returns a phrase, such as "1 pending", for each kind of task that is waited for.
func (s Status) describeOpen(n tally) []string {
	var open []string
	for _, state := range []api.TaskState{api.Pending, api.Accepted, api.Pulling, api.Starting, api.Running,
		api.Complete, api.Stopping, api.Stopped, api.Failed, api.Lost} {
		if n.by[state] > 0 {
			open = append(open, fmt.Sprintf("%d %s", n.by[state], state))
		}
	}
	if n.unknown > 0 {
		open = append(open, fmt.Sprintf("%d unknown", n.unknown))
	}
	if n.fresh > 0 {
		open = append(open, fmt.Sprintf("%d new, monitoring for %s", n.fresh, output.Span(s.Job.Monitor())))
	}
	if len(n.failing) > 0 {
		open = append(open, fmt.Sprintf("%d new and unhealthy (%s)", len(n.failing), output.Shorten(n.failing[0], 100)))
	}
	if len(n.deaf) > 0 {
		open = append(open, fmt.Sprintf("%d not listening (%s)", len(n.deaf), n.deaf[0]))
	}
	if n.sick > 0 {
		open = append(open, fmt.Sprintf("%d not healthy yet", n.sick))
	}
	if n.replace > 0 {
		open = append(open, fmt.Sprintf("%d to be replaced", n.replace))
	}
	if len(s.Leaving) > 0 {
		open = append(open, fmt.Sprintf("%d to stop", len(s.Leaving)))
	}
	return open
}

// serving counts the tasks that can serve requests: those that are done, those that run healthily in any version, and those whose
// previous instance still runs.
func (s Status) serving() (count int) {
	for _, t := range s.Tasks {
		if s.isDone(t) || t.Serving != nil || s.runsWell(t) {
			count++
		}
	}
	return count
}
