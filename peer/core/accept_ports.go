package core

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/domains"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// inheritPorts notes in a, a new attempt at a slot of j, where clients reach the old instance, and so have to reach the new one. Old is the
// record of the slot, or nil.
func inheritPorts(w *world.World, j *record.Job, a, old *record.Assignment) {
	a.DomainPort = domains.KeptPort(w, j)
	if old == nil {
		return
	}
	a.DomainPort = cmp.Or(a.DomainPort, old.DomainPort)
	if hash, listens, ok := servingInstance(old); ok {
		before := cmp.Or(j.SpecOf(hash), &j.Spec)
		a.KeepDomainPort(before, listens)
		a.RequireDomains(j, before, listens)
		a.RequiredPorts = servedPorts(before, listens)
	} else {
		a.RequiredPorts, a.RequiredTargets = old.RequiredPorts, old.RequiredTargets
	}
	if j.Spec.StopFirst() || a.OwnsNetwork {
		a.RequiredPorts, a.RequiredTargets = "", ""
	}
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
