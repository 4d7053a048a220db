package record

import (
	"slices"
	"time"
)

// Two rules keep requests from failing while tasks of a service are moved, updated or become fewer:
//
//   - An earlier copy goes on until the next one listens too, see [Assignment.MissesPorts].
//   - A task is asked to end only a moment after its record says that it gets no more connections, see
//     [reconcile.State.tooSoon]. Until then, nodes that have not heard of it may still send some.

const ListenWait = 30 * time.Second // how long a task may take to listen as the copy before it does

// MissesPorts reports whether an earlier copy of the task listens on a port on which this one does not yet.
// A task in a new form may have other ports, so one is enough.
func (a *Assignment) MissesPorts() bool {
	if a.Earlier == nil || a.OwnsNetwork || a.Listens != "" && a.Earlier.Hash != a.Hash {
		return false
	}
	open := ParsePorts(a.Listens)
	return slices.ContainsFunc(ParsePorts(a.Earlier.Listens), func(port int) bool { return !slices.Contains(open, port) })
}
