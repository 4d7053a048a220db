package alerts

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// LocalObservations holds the observations that a node makes about itself and that are not part of the world snapshot.
type LocalObservations struct {
	View           api.View
	ClockOff       time.Duration
	TableFullSince time.Time // zero unless the table is full
	Conflicts      []members.VersionConflict
	OtherSecret    bool              // the node is isolated and has met nodes with a different cluster secret
	DriverFaults   map[string]string // why each driver cannot be used, or ""
	Quarantined    int               // the number of quarantined jobs
	Services       []Service
}

// Conditions returns the conditions that this node must report so that other nodes can raise alerts for its local alarms.
func (l LocalObservations) Conditions(w *world.World) (out []Condition) {
	for _, a := range l.alarms(w) {
		if a.fact != nil {
			out = append(out, Condition{a.fact, a.Since})
		}
	}
	return out
}

// alarms returns the problems that only this node can see. Isolation comes first and quarantined jobs come last, as in
// [api.Cluster].
func (l LocalObservations) alarms(w *world.World) (out []Alarm) {
	if l.View.Isolated {
		detail := fmt.Sprintf("node %s cannot reach any of the %d other nodes", w.NodeName, l.View.Known-1)
		out = append(out, Alarm{Cause: CauseIsolated, Detail: detail})
	}

	faults := slices.Concat(l.hostAlarms(w), l.membershipAlarms(w), serviceAlarms(w, l.Services))
	slices.SortFunc(faults, byCodeAndDetail)
	out = append(out, faults...)

	if l.Quarantined > 0 {
		out = append(out, quarantineAlarm(w, l.Quarantined))
	}

	for i := range out {
		out[i].Node = w.Self
		if out[i].Since.IsZero() {
			out[i].Since = w.Now
		}
	}
	return out
}

func byCodeAndDetail(a, b Alarm) int {
	return cmp.Compare(a.Cause.Names().Code+a.Detail, b.Cause.Names().Code+b.Detail)
}

// quarantineAlarm builds the alarm about the number of jobs that this node has quarantined.
func quarantineAlarm(w *world.World, count int) Alarm {
	jobs := fmt.Sprintf("%d jobs", count)
	if count == 1 {
		jobs = "1 job"
	}
	return Alarm{Cause: CauseQuarantine, Detail: reason.New(reason.QuarantineAlarm, w.NodeName, jobs).String()}
}

// hostAlarms returns alarms if this node's clock is wrong, its cluster state is full, or it cannot use a driver.
func (l LocalObservations) hostAlarms(w *world.World) (out []Alarm) {
	if l.ClockOff > record.MaxClockSkew {
		off := l.ClockOff.Round(time.Second)
		out = append(out, Alarm{
			Cause:  CauseClock,
			fact:   WrongClock{l.ClockOff},
			Detail: fmt.Sprintf("the clock of node %s is off by %s", w.NodeName, off),
			Event:  fmt.Sprintf("the clock is off by %s, so the node cannot create jobs", off),
		})
	}

	if !l.TableFullSince.IsZero() {
		out = append(out, Alarm{
			Cause:  CauseTableFull,
			Since:  l.TableFullSince,
			fact:   FullTable{},
			Detail: reason.New(reason.TableFullAlarm, w.NodeName).String(),
			Event:  reason.New(reason.TableFullEvent).String(),
		})
	}

	for driver, why := range l.DriverFaults {
		if why != "" {
			detail := fmt.Sprintf("node %s cannot use driver %s: %s", w.NodeName, driver, why)
			out = append(out, Alarm{Cause: CauseDriver, Subject: driver, Detail: detail})
		}
	}
	return out
}

// membershipAlarms returns alarms for the problems that keep this node from working with the others: it is not ready, protocol versions
// conflict, jobs are unreadable, or the cluster secret differs.
func (l LocalObservations) membershipAlarms(w *world.World) (out []Alarm) {
	node := "node " + w.NodeName
	if w.NotReady != nil && !w.NotReady.Is(reason.WasRemoved) { // a removal has its own alarm
		out = append(out, Alarm{Cause: CauseNotReady, Detail: node + " is not ready: " + w.NotReady.String()})
	}

	for _, conflict := range l.Conflicts {
		fact := VersionConflict{Node: api.NodeID(conflict.Node.ID), Why: conflict.String()}
		out = append(out, Alarm{Cause: CauseVersions, Detail: fact.Why, fact: fact})
	}

	jobNames := slices.Collect(maps.Keys(w.Index.UnreadableJobs))
	unreadable := UnreadableJobs{Jobs: formatNames(jobNames)}
	for _, why := range status.UnreadableJobs(w) {
		out = append(out, Alarm{Cause: CauseUnreadable, Detail: node + " " + why, fact: unreadable})
	}

	if l.OtherSecret {
		out = append(out, Alarm{
			Cause:  CauseOtherSecret,
			Detail: node + " is isolated because the other nodes use a different cluster secret; rejoin with the new token: orch join PEER",
			fact:   OtherSecret{},
		})
	}
	return out
}
