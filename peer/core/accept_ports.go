package core

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/domains"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// inheritPorts records in the new attempt a which ports it must open, because clients use them on the old instance. Old is the slot's
// record, or nil.
func inheritPorts(w *world.World, j *record.Job, a, old *record.Assignment) {
	a.DomainPort = domains.KeptPort(w, j)
	if old == nil {
		return
	}

	a.DomainPort = cmp.Or(a.DomainPort, old.DomainPort)
	deferred := j.Spec.StopFirst() || a.OwnsNetwork
	hash, listens, ok := servingInstance(old)
	if !ok || old.OwesPort(j) {
		a.RequiredPorts, a.RequiredTargets = old.RequiredPorts, old.RequiredTargets
		a.RequireAuth(w.Index.AuthPorts(j), old.RequiredAuth)
		a.PortsDeferred = a.RequiresPorts() && (deferred || old.PortsDeferred)
		return
	}

	requirePorts(w.Index, j, a, hash, listens)
	if deferred {
		deferPorts(w.Index, j, a, hash, listens)
	}
}

// settlePorts updates the required ports in a, the next version of the record old. It clears them once the attempt serves. When an
// attempt begins to stop for an update, it records the ports that its successor must open, because the list of open ports is gone by the
// time the successor is accepted.
func (t *Table) settlePorts(old, a *record.Assignment) {
	j := t.index.Jobs[a.Key.Job]
	switch {
	case j == nil || a.OwesPort(j):
	case a.Good() || a.State == api.Complete:
		a.RequiredPorts, a.RequiredTargets = "", ""
		a.RequiredAuth = ""
		a.PortsDeferred = false
	case old.Good() && a.State == api.Stopping && !a.IsCurrent(j):
		next := j.ForSlot(a.Key.Slot)
		requirePorts(t.index, next, a, old.Hash, old.Listens)
		deferPorts(t.index, next, a, old.Hash, old.Listens)
	}
}

// requirePorts notes in a which ports a task of j needs to take over the clients of an instance with that template hash and open ports.
func requirePorts(x *index.Index, j *record.Job, a *record.Assignment, hash, listens string) {
	before := cmp.Or(j.SpecOf(hash), &j.Spec)
	a.KeepDomainPort(before, listens)
	a.RequireDomains(j, before, listens)
	a.RequireAuth(x.AuthPorts(j), listens)
	a.RequiredPorts = servedPorts(before, listens)
}

// deferPorts follows [requirePorts] if the old instance cannot wait for the ports. They then count only in the update of a service.
func deferPorts(x *index.Index, j *record.Job, a *record.Assignment, hash, listens string) {
	updates := hash != j.Hash && !j.Lifecycle().Batch
	hasSidecars := len(x.Sidecars[j.Spec.Name]) > 0
	open := record.ParsePorts(listens)
	a.DeferPorts(&j.Spec, func(target int) bool {
		// A new port may be that of a sidecar, which a deploy updates only after this job.
		return updates && (!hasSidecars || slices.Contains(open, target))
	})
}

// servingInstance returns the template hash and the open ports of the proven instance that serves a slot, if there is one.
func servingInstance(a *record.Assignment) (hash, listens string, ok bool) {
	if e := a.Earlier; e != nil {
		return e.Hash, e.Listens, true
	}
	return a.Hash, a.Listens, a.State == api.Running && a.Replaces == ""
}

// servedPorts returns the published TCP ports of spec that lead to one of the open ports, separated by spaces.
func servedPorts(spec *api.Job, listens string) string {
	var out []string
	open := record.ParsePorts(listens)
	for _, p := range spec.Ports {
		if record.IsTCP(p) && slices.Contains(open, record.TargetOf(p)) {
			out = append(out, strconv.Itoa(p.Published))
		}
	}
	return strings.Join(out, " ")
}
