package events

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// maxName bounds the name of a node in an event, in bytes.
const maxName = 64

// Node is the state of a node, as far as there are events about it.
type Node struct {
	ID       api.NodeID
	Name     string
	Boot     string
	Status   api.NodeStatus
	Since    time.Time // when the node got its status; zero is now
	Born     time.Time // when it became a member; zero if that is not known
	Why      string    // the reason for the status
	By       string    // the name of the token with which a user asked for the status, or ""
	Version  uint64    // of its member record, which changes with what is asked of it
	Isolated bool      // of this node itself: it sees none of the others
	Silent   bool
	Silences int // how often this boot has fallen silent
	Flaps    int // how often this boot came back after it was taken for dead
}

// typeOf has the type of the event for each status that has one.
var typeOf = map[api.NodeStatus]api.EventType{
	api.NodeReady: api.EventNodeReady, api.NodeDraining: api.EventNodeDraining, api.NodeDrained: api.EventNodeDrained,
	api.NodeRestarting: api.EventNodeRestarting, api.NodeFailed: api.EventNodeFailed, api.NodeLeft: api.EventNodeLeft,
}

// Changed returns the events about a node between two ticks. Before is nil if the node was not known. Changed also returns the node
// with its flaps counted.
func (n Node) Changed(before *Node, now time.Time) ([]api.Event, Node) {
	var out []api.Event
	joined := before == nil || before.Status == api.NodeLeft
	if !joined && before.Boot == n.Boot {
		n.Flaps = before.Flaps
		if dead(before.Status) && !dead(n.Status) {
			n.Flaps++
		}
	}
	if joined && n.Status != api.NodeLeft {
		e := n.event(api.EventNodeJoined, n.Born, "")
		e.UID = UID(e.Type, n.ID, n.Born.UnixMilli())
		out = append(out, e)
	}
	at := n.Since
	if at.IsZero() || at.After(now) {
		at = now
	}
	if t := typeOf[n.Status]; t != "" && n.hasNewStatus(before) {
		out = append(out, n.event(t, at, n.Why))
	}
	out = append(out, n.noteSilence(before, now)...)
	was := before != nil && before.Isolated
	switch {
	case n.Isolated && !was:
		e := n.event(api.EventNodeIsolated, now, "cannot reach any other node")
		e.UID = UID(e.UID, now.UnixNano()) // no other node has this event
		out = append(out, e)
	case was && !n.Isolated && len(out) == 0 && typeOf[n.Status] != "":
		e := n.event(typeOf[n.Status], now, "can reach other nodes again")
		e.UID = UID(e.UID, now.UnixNano())
		out = append(out, e)
	}
	return out, n
}

// gossipLag is how long gossip may take to report a node that has joined.
const gossipLag = 30 * time.Second

// awaitsGossip reports whether the node has just joined, and only looks failed because its member record has arrived before its gossip.
func (n Node) awaitsGossip(now time.Time) bool {
	return n.Status == api.NodeFailed && n.Boot == "" && now.Sub(n.Born).Abs() < gossipLag
}

// noteSilence counts the silences of n, and returns the event for the beginning of one, or for its end without a failure.
func (n *Node) noteSilence(before *Node, now time.Time) []api.Event {
	if before == nil || before.Boot != n.Boot {
		return nil
	}
	n.Silences = before.Silences

	var e api.Event
	switch {
	case n.Silent && !before.Silent:
		n.Silences++
		e = n.event(api.EventNodeSilent, now, "not responding")
	case before.Silent && !n.Silent && n.Status == before.Status && typeOf[n.Status] != "":
		e = n.event(typeOf[n.Status], now, "responding again")
	default:
		return nil
	}
	e.UID = UID(e.UID, n.Silences)
	return []api.Event{e}
}

// hasNewStatus reports whether n has joined, restarted or changed its status since before, which may be nil.
func (n Node) hasNewStatus(before *Node) bool {
	if before == nil || before.Status == api.NodeLeft {
		return n.Status != api.NodeLeft
	}
	return before.Status != n.Status || before.Boot != n.Boot
}

func dead(s api.NodeStatus) bool { return s == api.NodeFailed || s == api.NodeRestarting }

func (n Node) event(t api.EventType, at time.Time, why string) api.Event {
	e := api.Event{
		Type: t, Time: at, UID: UID(t, n.ID, n.Boot, n.Flaps, n.Version), Node: n.ID, NodeName: reason.Cut(n.Name, maxName), Token: n.By,
	}
	e.Message = e.NodeName
	if why != "" {
		e.Message = reason.Cut(e.Message+": "+why, maxMessage)
	}
	return signed(e)
}

// An Alarm is an [alerts.Alarm] as events show it.
type Alarm struct {
	Kind  api.EventType
	Node  api.NodeID
	Name  string // of the node
	What  string // what is wrong
	Over  string // the message once the alarm is over
	Since time.Time

	Driver string // set if the alarm is about an unavailable driver
}

// withEvents returns those of the alarms that have events, by their keys.
func withEvents(w *world.World, alarms []alerts.Alarm) map[string]Alarm {
	out := map[string]Alarm{}
	for _, a := range alarms {
		if a.Event == "" {
			continue
		}

		alarm := Alarm{
			Kind: a.Cause.Names().Event, Node: a.Node, Name: w.NameOf(a.Node), What: a.Event, Over: a.ClearedMessage(), Since: a.Since,
		}
		if a.Cause == alerts.CauseDriver {
			alarm.Driver = a.Subject
		}
		out[a.Key()] = alarm
	}
	return out
}

// Alarms returns the events about alarms that began or ended between two ticks. An alarm keeps its key while it lasts.
func Alarms(before, after map[string]Alarm, now time.Time) []api.Event {
	var out []api.Event
	for _, key := range slices.Sorted(maps.Keys(after)) {
		if _, known := before[key]; !known {
			out = append(out, after[key].Event())
		}
	}
	for _, key := range slices.Sorted(maps.Keys(before)) {
		if _, still := after[key]; !still {
			out = append(out, before[key].event(api.EventAlarmCleared, now, before[key].Over))
		}
	}
	return out
}

// Event returns the event for the beginning of the alarm.
func (a Alarm) Event() api.Event { return a.event(a.Kind, a.Since, a.What) }

func (a Alarm) event(t api.EventType, at time.Time, what string) api.Event {
	name := reason.Cut(a.Name, maxName)
	return api.Event{
		Type: t, Time: at, UID: UID(t, a.Kind, a.Node, a.What, at.UnixNano()), Node: a.Node, NodeName: name,
		Message: reason.Cut(fmt.Sprintf("%s: %s", name, what), maxMessage), Driver: a.Driver,
	}
}
