// Package events implements the cluster's event log.
//
// Events are not replicated. Each node derives them from changes to the table and the membership, so a node that was unreachable adds the
// events when it catches up. Events about the same change have the same UID on all nodes.
//
// Pure functions create events by comparing the previous state with the current one. A [Tracker] holds the previous state, [Log] keeps the
// latest events for readers, [Journal] stores them on disk, and [Revisions] wakes callers that wait for a change.
//
// # Resuming at another node
//
// Nodes see changes in different orders, so an event's number means nothing to another node. An ID therefore also has the time at which its
// node saw the event (see cursor.go). Another node replays its own events from shortly before that time. That leaves no gap if the first
// node was in sync with the cluster at that time, and the second has been ever since (see coverage.go). Otherwise the reader gets a reset.
package events
