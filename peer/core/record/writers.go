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
	// NewServer is set if the attempt runs a database server on files on which its predecessor ran another program.
	NewServer bool `json:"new_server,omitempty"`
	// KeepsDatabase is set if the attempt starts before other new servers on its files. It either replaces a running server,
	// or another task is already waiting for it.
	KeepsDatabase bool `json:"keeps_db,omitempty"`
	// Warning describes the container beside which the task was started, for as long as both run.
	Warning string      `json:"warning,omitempty"`
	Kind    reason.Kind `json:"code,omitempty"` // of Warning

	// Overridable says that the attempt waits for something that [OverrideData] accepts.
	Overridable bool `json:"overridable,omitempty"`
	// OtherData is the node whose unrecorded data causes that wait, or "".
	OtherData api.NodeID `json:"other_data,omitempty"`
	// Twin is the task for which the attempt or its predecessor has waited, because it ran a database server on the same files.
	Twin string `json:"twin,omitempty"`
}

// AwaitsTwin reports whether the attempt waits as [Writers.Twin] says. The other task must not wait for it in turn.
func (a *Assignment) AwaitsTwin() bool { return a.AwaitsOverride() && a.Writers.Twin != "" }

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

// YieldsToTwins reports whether the attempt's next start would wait for another database server.
func (a *Assignment) YieldsToTwins() bool {
	return a.YieldsToWriters() || a.Writers.NewServer && a.StartedAt.IsZero()
}

// AwaitsWriter reports whether the attempt's start waits until its node is sure that no other
// container runs the same image on its data.
func (a *Assignment) AwaitsWriter() bool {
	return a.isAboutToStart() && (a.ReasonKind == reason.KindAwaitsWriter || a.ReasonKind == reason.KindWritersUnknown)
}
