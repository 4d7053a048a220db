package events

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/autoscale"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// changed returns the event about a changed record that is neither a job nor a slot. It has no type if the change makes none. At is
// when the record after was written.
func (b Builder) changed(before, after core.Entry, at time.Time) (e api.Event) {
	by := ""
	switch {
	case after.Member != nil:
		e = memberEvent(before.Member, after.Member)
		by = after.Member.By
	case after.Volume != nil:
		e = b.volumeEvent(before.Volume, after.Volume)
		by = after.Volume.By
	case after.Secret != nil:
		e = secretEvent(before.Secret, after.Secret)
		by = after.Secret.By
	case after.Token != nil:
		e = tokenEvent(before.Token, after.Token)
		by = after.Token.By
	case after.Receiver != nil:
		e = receiverEvent(before.Receiver, after.Receiver)
		by = after.Receiver.By
	case after.Address != nil:
		e = addressEvent(before.Address, after.Address)
		by = after.Address.By
	case after.Count != nil:
		e = countEvent(before.Count, after.Count)
	}
	e.Time, e.Token = at, by
	return signed(e)
}

// signed adds to the message of an event the name of the API token with which the change was made, if there is one.
func signed(e api.Event) api.Event {
	if e.Token != "" {
		e.Message += ", by token " + e.Token
	}
	return e
}

// countEvent returns the event that autoscaling has changed a job's number of tasks. Two nodes may
// write the same change, which is one event.
func countEvent(before, after *record.Count) (e api.Event) {
	change := autoscale.DescribeChange(after)
	isRepeat := before != nil && before.Period == after.Period && before.Tasks == after.Tasks
	if change == nil || isRepeat {
		return e
	}

	e = api.Event{Type: api.EventJobScaled, Job: after.Key.Job, Life: after.Key.Incarnation}
	e.Message = e.Job + " " + change.String()
	e.UID = UID(e.Type, after.Key, after.Stamp.Major, after.Tasks)
	return e
}

// memberEvent returns the event that a user has drained, cordoned, resumed or labelled a node. It has no type if nobody has.
func memberEvent(before, after *record.Member) (e api.Event) {
	if before == nil || after.Removed || before.Removed {
		return e
	}
	var words []string
	switch {
	case after.Draining && (!before.Draining || !before.DrainDeadline.Equal(after.DrainDeadline)):
		words = append(words, "drain requested")
	case before.Draining && !after.Draining, before.Cordoned && !after.Cordoned:
		words = append(words, "accepts tasks again")
	case !before.Cordoned && after.Cordoned:
		words = append(words, "accepts no new tasks")
	}
	for _, key := range slices.Sorted(maps.Keys(after.UserLabels)) {
		if old, ok := before.UserLabels[key]; !ok || old != after.UserLabels[key] {
			words = append(words, fmt.Sprintf("has the label %s=%s", key, after.UserLabels[key]))
		}
	}
	for _, key := range slices.Sorted(maps.Keys(before.UserLabels)) {
		if _, ok := after.UserLabels[key]; !ok {
			words = append(words, "no longer has the label "+key)
		}
	}
	if len(words) == 0 {
		return e
	}
	e = api.Event{Type: api.EventNodeChanged, Node: after.ID, NodeName: reason.Cut(after.Name, maxName)}
	e.UID, e.Message = UID(e.Type, after.ID, after.Stamp), reason.Cut(e.NodeName+": "+strings.Join(words, ", "), maxMessage)
	return e
}

// volumeEvent returns the event that a volume migrates, gets another primary, is given up, or was removed. It has no type otherwise.
func (b Builder) volumeEvent(before, after *record.Volume) (e api.Event) {
	if before == nil {
		before = &record.Volume{}
	}
	e = api.Event{Type: api.EventVolumeMoved, Node: after.Node, NodeName: b.Name(after.Node)}
	on := fmt.Sprintf("volume %s on %s", after.Key.Name, e.NodeName)
	// Nodes remove by themselves the volumes that no task has used, which is no event.
	matters := after.By != "" || !before.Unused || before.Copy && !after.RemovalUnrequested
	switch {
	case after.Key.Engine == record.FormerEngine: // the record only stands for data that are awaited
		return api.Event{}
	case after.Removed && !before.Removed && matters:
		e.Type, e.Message = api.EventVolumeRemoved, on+" removed"
	case after.Removed:
		return api.Event{}
	case after.MigrateTo != "" && after.MigrateTo != before.MigrateTo:
		e.Message = on + " is moving to " + b.Name(after.MigrateTo)
	case before.Priority > 0 && before.LeftAt.IsZero() && after.LeftAt.IsZero(): // tasks use it already
		return api.Event{}
	case after.Priority > max(0, before.Priority):
		e.Message = on + " is now in use"
	case after.Priority < min(0, before.Priority) && !after.Copy: // a replica waits until the volume is lost
		e.Message = on + " is no longer awaited"
	default:
		return api.Event{}
	}
	e.UID = UID(e.Type, after.Key, after.Stamp)
	return e
}

// secretEvent returns the event that a secret was set or removed.
func secretEvent(before, after *record.Secret) (e api.Event) {
	what := "secret " + after.Name
	if registry, login := strings.CutPrefix(after.Name, api.LoginPrefix); login {
		what = "login for " + registry
	}
	switch {
	case after.Removed && (before == nil || !before.Removed):
		e.Type, e.Message = api.EventSecretRemoved, what+" removed"
	case !after.Removed && before.Version() != after.Version():
		e.Type, e.Message = api.EventSecretSet, what+" set"
	default:
		return e
	}
	e.UID = UID(e.Type, after.Name, after.Stamp)
	return e
}

// tokenEvent returns the event that a token for the API was created or removed.
func tokenEvent(before, after *record.Token) (e api.Event) {
	switch {
	case after.Removed && (before == nil || !before.Removed):
		e.Type, e.Message = api.EventTokenRemoved, "token "+after.Name+" removed"
	case !after.Removed && (before == nil || before.Hash != after.Hash):
		e.Type = api.EventTokenCreated
		e.Message = fmt.Sprintf("token %s created with the role %s", after.Name, cmp.Or(after.Role, "of a newer version of orch"))
		if len(after.Projects) > 0 {
			e.Message = reason.Cut(e.Message+" for "+strings.Join(after.Projects, ", "), maxMessage)
		}
	default:
		return e
	}
	e.UID = UID(e.Type, after.Name, after.Stamp)
	return e
}

// addressEvent returns the event that a floating address was added or removed.
func addressEvent(before, after *record.Address) (e api.Event) {
	what := "floating address " + after.IP.String()
	switch {
	case after.Removed && (before == nil || !before.Removed):
		e.Type, e.Message = api.EventAddressRemoved, what+" removed"
	case after.Removed, after.Disabled:
		return e
	default:
		e.Type, e.Message = api.EventAddressAdded, what+" added"
	}
	e.UID = UID(e.Type, after.IP.String(), after.Stamp)
	return e
}

// receiverEvent returns the event that a receiver of notifications was added, turned on or off, or removed.
func receiverEvent(before, after *record.Receiver) (e api.Event) {
	what := "receiver " + after.Name
	switch {
	case after.Removed && (before == nil || !before.Removed):
		e.Type, e.Message = api.EventReceiverRemoved, what+" removed"
	case after.Removed:
		return e
	case before == nil || before.Stamp.Major != after.Stamp.Major:
		e.Type, e.Message = api.EventReceiverSet, what+" added"
	case after.Disabled && !before.Disabled:
		e.Type, e.Message = api.EventReceiverSet, what+" turned off"
	case before.Disabled && !after.Disabled:
		e.Type, e.Message = api.EventReceiverSet, what+" turned on"
	default:
		return e
	}
	e.UID = UID(e.Type, after.Name, after.Stamp)
	return e
}
