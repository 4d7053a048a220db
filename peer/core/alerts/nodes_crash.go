package alerts

import (
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// crashMemory is how long a crash has an alert if nobody dismisses it. Receivers hear of no further crash while the alert lasts.
const crashMemory = 7 * 24 * time.Hour

// Crashed returns the condition that an agent of this node has crashed, unless that is long ago. The text of a panic is not sent, since it
// may quote a secret.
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

// latestCrash returns the latest crash in a report and the beginning of its condition, or zero values. Right after a
// restart, a report also has the conditions of the agent before.
func latestCrash(report []Condition) (latest Crash, since time.Time) {
	for c, began := range facts[Crash](report) {
		if c.At.After(latest.At) {
			latest, since = c, began
		}
	}
	return latest, since
}
