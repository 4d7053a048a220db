// Package events tells what happens in a cluster.
//
// No node sends events. Each node works them out from what it sees: the records of the table, and
// the nodes. So nothing has to be delivered, and a node that was away adds the events when it sees
// the results. Events about the same change have the same UID on all nodes.
//
// The functions that make events are pure: they compare the state before with the state now. A [Tracker]
// remembers the state before, [Log] keeps the latest events for readers, and [Revisions]
// wakes those who wait for any change.
package events
