package record

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// Writers is the part of an [Assignment] about other writers of the task's data.
type Writers struct {
	// ColdStart is set if the service was not running on this data before the attempt. Such an attempt
	// can wait for another writer without causing an outage.
	ColdStart bool `json:"cold,omitempty"`
	// KeepsDatabase is set if such an attempt only has a new mount, and takes over the files of a running database server.
	KeepsDatabase bool `json:"keeps_db,omitempty"`
	// Warning describes the container beside which the task was started, for as long as both run.
	Warning string      `json:"warning,omitempty"`
	Kind    reason.Kind `json:"code,omitempty"` // of Warning

	// Overridable says that the attempt waits for something that [OverrideData] accepts.
	Overridable bool `json:"overridable,omitempty"`
	// OtherData is the node whose unrecorded data causes that wait, or "".
	OtherData api.NodeID `json:"other_data,omitempty"`
	// ForTwin says that the attempt waits because a task of its job or project runs a database server on the same files.
	ForTwin bool `json:"for_twin,omitempty"`
}

// AwaitsTwin reports whether the attempt waits as [Writers.ForTwin] says. The other task must not wait for it in turn.
func (a *Assignment) AwaitsTwin() bool { return a.AwaitsOverride() && a.Writers.ForTwin }

// AwaitsOverride reports whether the attempt waits because its node has evidence of other data, or
// of another task that runs the same database.
func (a *Assignment) AwaitsOverride() bool { return a.AwaitsWriter() && a.Writers.Overridable }

// SetWarning records a warning with its kind. Nil clears the warning.
func (w *Writers) SetWarning(warning *reason.Reason) {
	w.Warning = warning.String()
	w.Kind = warning.Kind()
}

// YieldsToWriters reports whether the attempt's next start would wait for another writer.
func (a *Assignment) YieldsToWriters() bool { return a.Writers.ColdStart && a.StartedAt.IsZero() }

// AwaitsWriter reports whether the attempt's start waits until its node is sure that no other
// container runs the same image on its data.
func (a *Assignment) AwaitsWriter() bool {
	return a.isAboutToStart() && (a.ReasonKind == reason.KindAwaitsWriter || a.ReasonKind == reason.KindWritersUnknown)
}
