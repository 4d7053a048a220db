package alerts

import (
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// crashMemory is how long a crash alert stays listed unless it is dismissed. Further crashes cause no notifications during that time.
const crashMemory = 7 * 24 * time.Hour

// Crashed returns the condition for a crash of this node's agent, or nil if the crash is older than crashMemory. The panic message is not
// included, because it may contain a secret.
func Crashed(c Crash, now time.Time) []Condition {
	if now.Sub(c.At) >= crashMemory {
		return nil
	}
	return []Condition{{Fact: c, Since: c.At}}
}

// crashes returns an event for the latest crash of each member.
func crashes(in Input) (out []Event) {
	for _, n := range in.World.Nodes {
		c, since := latestCrash(in.Reports[n.ID])
		if c.At.IsZero() || !n.IsMember() {
			continue
		}

		a := nodeAlert(in.World, n, api.AlertAgentCrashed)
		a.Since = since

		// An agent that left no stack trace was killed from outside.
		when := timestamp(c.At)
		if c.Trace == "" {
			a.Message = reason.New(reason.AgentKilled, a.Node, when).String()
			a.Command = reason.ShowKernelLog
		} else {
			code := reason.AgentCrashed
			if c.Stuck {
				code = reason.AgentStuck
			}
			a.Message = reason.New(code, a.Node, when, c.Trace).String()
			a.Command = reason.ShowTrace + "'" + strings.ReplaceAll(c.Trace, "'", `'\''`) + "'"
		}

		out = append(out, Event{a, record.DismissalKey{Kind: a.Kind, Name: string(n.ID)}, c.At.UnixMilli()})
	}
	return out
}

// latestCrash returns the most recent crash in a report and the start time of its condition, or zero values if there is none. A report can
// contain several crashes, because it keeps the previous agent's conditions for a moment after a restart.
func latestCrash(report []Condition) (latest Crash, since time.Time) {
	for c, began := range facts[Crash](report) {
		if c.At.After(latest.At) {
			latest, since = c, began
		}
	}
	return latest, since
}
