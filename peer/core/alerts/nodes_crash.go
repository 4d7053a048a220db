package alerts

import (
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// crashMemory is how long a crash has an alert if nobody dismisses it. Receivers hear of no further crash while the alert lasts.
const crashMemory = 7 * 24 * time.Hour

// Crashed returns the condition that an agent of this node has crashed at that time, unless that is long ago. Trace is the path of its
// trace, or "" if it was killed. The text of a panic is not sent, since it may quote a secret.
func Crashed(at time.Time, trace string, now time.Time) []Condition {
	if now.Sub(at) >= crashMemory {
		return nil
	}
	return []Condition{{Kind: api.AlertAgentCrashed, Subject: strconv.FormatInt(at.UnixMilli(), 10), Detail: trace, Since: at}}
}

// crashes returns an event for the latest crash of each member.
func crashes(in Input) (out []Event) {
	for _, n := range in.World.Nodes {
		c, at := latestCrash(in.Reports[n.ID])
		if at == 0 || !isMember(n) {
			continue
		}
		a := nodeAlert(in.World, n, c.Kind)
		a.Since = c.Since
		when := timestamp(time.UnixMilli(at))
		if c.Detail == "" {
			a.Message = reason.New(reason.AgentKilled, a.Node, when).String()
			a.Command = reason.ShowKernelLog
		} else {
			a.Message = reason.New(reason.AgentCrashed, a.Node, when, c.Detail).String()
			a.Command = reason.ShowTrace + "'" + strings.ReplaceAll(c.Detail, "'", `'\''`) + "'"
		}
		out = append(out, Event{a, record.DismissalKey{Kind: c.Kind, Name: string(n.ID)}, at})
	}
	return out
}

// latestCrash returns the latest crash in a report with its time in Unix ms, or 0 if there is none. Right after a restart, a report
// also has the conditions of the agent before.
func latestCrash(report []Condition) (latest Condition, at int64) {
	for _, c := range report {
		if c.Kind != api.AlertAgentCrashed {
			continue
		}
		if ms, err := strconv.ParseInt(c.Subject, 10, 64); err == nil && ms > at {
			latest = c
			at = ms
		}
	}
	return latest, at
}
