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

// inheritPorts records in a new assignment the ports that its task must open, because clients use them on the old instance. The old
// assignment may be nil.
func inheritPorts(w *world.World, j *record.Job, a, old *record.Assignment) {
	a.DomainPort = domains.InheritedPort(w, j)
	if old == nil {
		return
	}

	a.DomainPort = cmp.Or(a.DomainPort, old.DomainPort)
	deferred := j.Spec.StopFirst() || a.OwnsNetwork
	hash, listens, ok := servingInstance(old)
	if !ok || old.AwaitsRequiredPort(j) {
		// No working instance shows which ports are needed, so carry over the previous attempt's requirements.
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

// settlePorts updates the required ports when an assignment changes. It clears them once the task is serving. When a task begins to
// stop for an update, it records the ports that the successor must open, because the list of open ports is gone by the time the
// successor is accepted.
func (t *Table) settlePorts(old, updated *record.Assignment) {
	j := t.index.Jobs[updated.Key.Job]
	switch {
	case j == nil || updated.AwaitsRequiredPort(j):
		// The job is unknown, or a required port is not open yet. Keep the requirements.
	case updated.Good() || updated.State == api.Complete:
		updated.RequiredPorts, updated.RequiredTargets = "", ""
		updated.RequiredAuth = ""
		updated.PortsDeferred = false
	case old.Good() && updated.State == api.Stopping && !updated.IsCurrent(j):
		next := j.ForSlot(updated.Key.Slot)
		requirePorts(t.index, next, updated, old.Hash, old.Listens)
		deferPorts(t.index, next, updated, old.Hash, old.Listens)
	}
}

// requirePorts records in the assignment the ports that its task must open to take over the clients of an old instance. The old
// instance is described by its template hash and its open ports.
func requirePorts(x *index.Index, j *record.Job, a *record.Assignment, oldHash, openPorts string) {
	oldSpec := cmp.Or(j.SpecOf(oldHash), &j.Spec)
	a.KeepDomainPort(oldSpec, openPorts)
	a.RequireDomains(j, oldSpec, openPorts)
	a.RequireAuth(x.AuthPorts(j), openPorts)
	a.RequiredPorts = servedPorts(oldSpec, openPorts)
}

// deferPorts relaxes the requirements set by [requirePorts] when the old instance cannot keep running until the new ports are open. The
// ports then matter only while a service is being updated.
func deferPorts(x *index.Index, j *record.Job, a *record.Assignment, oldHash, openPorts string) {
	isServiceUpdate := oldHash != j.Hash && !j.Lifecycle().Batch
	hasSidecars := len(x.Sidecars[j.Spec.Name]) > 0
	open := record.ParsePorts(openPorts)
	a.DeferPorts(&j.Spec, func(target int) bool {
		// A new port may be that of a sidecar, which a deploy updates only after this job.
		return isServiceUpdate && (!hasSidecars || slices.Contains(open, target))
	})
}

// servingInstance returns the template hash and the open ports of the proven instance that serves a slot, if there is one.
func servingInstance(a *record.Assignment) (hash, listens string, ok bool) {
	if e := a.Earlier; e != nil {
		return e.Hash, e.Listens, true
	}
	return a.Hash, a.Listens, a.State == api.Running && a.Replaces == ""
}

// servedPorts returns the job's published TCP ports whose target is one of the open ports, as a space-separated list.
func servedPorts(spec *api.Job, openPorts string) string {
	var out []string
	open := record.ParsePorts(openPorts)
	for _, p := range spec.Ports {
		if record.IsTCP(p) && slices.Contains(open, record.TargetOf(p)) {
			out = append(out, strconv.Itoa(p.Published))
		}
	}
	return strings.Join(out, " ")
}
