// Package events implements the cluster's event log.
//
// Events are not replicated. Each node derives them from changes to the table and the membership, so a node that was unreachable adds the
// events when it catches up. Events about the same change have the same UID on all nodes.
//
// Pure functions create events by comparing the previous state with the current one. A [Tracker] holds the previous state, [Log] keeps the
// latest events for readers, [Journal] stores them on disk, and [Revisions] wakes callers that wait for a change.
package events
