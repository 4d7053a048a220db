package world

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// JobNotFound returns the error that there is no job of that name.
func JobNotFound(name string) *api.Error {
	return api.Errorf(api.JobNotFound, "no job is named %.80q", name).WithHint(reason.TryJobs)
}

// DescribeWriter returns the name of the node that wrote a record, with its release if that is known.
func (w *World) DescribeWriter(s gossip.Stamp) string {
	name := w.Index.WriterOf(s)
	if version := w.Node(record.WriterID(s)).Version; version != "" {
		name += " (orch " + version + ")"
	}
	return name
}
