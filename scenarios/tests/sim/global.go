package sim

import (
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// jobGlobal is a global job: it has one task on each node that is not in zone us.
const jobGlobal = "each"

// withGlobal makes one of the jobs in a random mix a global one, in one of eight plans.
func (p *Plan) withGlobal() {
	for i := range p.Steps {
		if st := &p.Steps[i]; p.Seed%8 == 1 && st.Job == "api" {
			st.Job = jobGlobal
		}
	}
}

// checkGlobalNode checks that a task of a global job starts on the node that its slot belongs to.
func (s *Sim) checkGlobalNode(h *host, l runtime.Labels) {
	if l.Job == jobGlobal && l.Slot != api.NodeIndex(l.Node) {
		s.violate("elsewhere", "%s starts %s, which is the task of another node", h.name, l.Task())
	}
}

// misplacedGlobal compares the running containers of a global job with what should run, and deletes from running what it has compared.
// It says what is wrong, or returns "".
func (s *Sim) misplacedGlobal(agents []*agent, j *record.Job, running map[string][]*runtime.Container) string {
	for _, a := range agents {
		slot := fmt.Sprintf("%s/%d/%d", j.Spec.Name, j.Incarnation(), api.NodeIndex(a.id))
		have := running[slot]
		rec := agents[0].core.Table.Slot(j.Slot(api.NodeIndex(a.id)))
		delete(running, slot)
		wanted := !j.Stopped && !a.host.leaving && !a.host.draining && a.host.zone != "us"
		switch {
		case !wanted && len(have) > 0:
			return "leftover:" + places(have) + " is not wanted there"
		case !wanted, len(have) == 0 && s.full([]*agent{a}, j.Spec.Resources):
		case len(have) == 0:
			return fmt.Sprintf("unserved: %s has no task of %s: %s", a.host.name, j.Spec.Name, stateOf(rec))
		case len(have) > 1:
			return "doubled:" + places(have)
		case s.runsOld(j, rec, have[0]) && len(s.plan.Rest) > 0:
			// The coordinator may never reach this node, and no other node can take the task.
		case s.runsOld(j, rec, have[0]):
			return "oldspec:" + places(have)
		case rec == nil || rec.State != api.Running || rec.ContainerID != have[0].ID || rec.ReplacedHash != "":
			return "misplaced:" + places(have) + ", but the table says " + stateOf(rec)
		}
	}
	for _, a := range s.halfBrokenInReach(agents) { // nobody can say what such a node should do
		delete(running, fmt.Sprintf("%s/%d/%d", j.Spec.Name, j.Incarnation(), api.NodeIndex(a.id)))
	}
	return ""
}

// runsOld reports whether a container runs an earlier specification of its job. After a restart of the job, its labels can be
// those of an earlier attempt: then the record says that it serves the present one.
func (s *Sim) runsOld(j *record.Job, rec *record.Assignment, c *runtime.Container) bool {
	again := rec != nil && rec.Hash == j.Hash && rec.ContainerID == c.ID
	return c.Labels.TemplateHash != j.Hash && !again || !slices.Equal(s.commands[c.ID], j.Spec.Command)
}
