package sim

import (
	"fmt"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/runtime"
)

// Jobs that say which nodes may run their tasks.
const (
	jobOneZone      = "local"   // only nodes in zone eu
	jobOnePerNode   = "sparse"  // one task on a node
	jobLimitedLater = "thinned" // one task on a node, from the step "thin" on
	jobSpread       = "even"    // the same number of tasks in each zone
)

// placedSpec adds to j the placement rules that its name stands for.
func placedSpec(j *api.Job) {
	switch j.Name {
	case jobOneZone:
		j.Constraints = []string{"node.labels.zone==eu"}
	case jobOnePerNode:
		j.MaxPerNode = 1
	case jobSpread:
		j.SpreadOver = "zone"
	case jobLimitedLater:
	default:
		return
	}
	j.Resources.CPUs = 100 // so that room never matters
}

// label sets a label of a host's node.
func (s *Sim) label(h *host, key, value string) {
	if !h.awake() {
		return
	}
	now := h.agent.now()
	m, changed, err := h.agent.core.Membership.Amend(core.Label(api.LabelChange{key: &value}), now)
	if err != nil {
		return
	}
	if r, err := m.Record(now); err == nil && changed {
		h.zone = m.Labels["zone"]
		h.pool = m.Labels[api.PoolLabel]
		h.agent.put(nil, r)
	}
}

// lowerMaxPerNode lowers how many tasks of the job "thinned" a node may have, and changes nothing else.
func (s *Sim) lowerMaxPerNode(at *host) {
	j := specOf(jobLimitedLater, 3, 0)
	j.MaxPerNode = 1
	s.replaceKeepingImage(at, "thin "+jobLimitedLater, j)
}

// replaceKeepingImage replaces a job, but not its image digest. A new digest would start an update, which places every task anew.
func (s *Sim) replaceKeepingImage(at *host, what string, j api.Job) {
	if at.agent == nil {
		return
	}
	if stored := at.agent.core.Table.Job(j.Name); stored != nil {
		j.Digest = stored.Spec.Digest
	}
	s.write(at, what, change.Replace(j, api.WriteOptions{KeepDigest: true}))
}

// hasLowerMaxPerNode reports whether any node has stored the write of lowerMaxPerNode. A node that is still starting rejects it.
func (s *Sim) hasLowerMaxPerNode() bool {
	for _, a := range s.healed() {
		if job := a.core.Table.Job(jobLimitedLater); job != nil && job.Spec.MaxPerNode == 1 {
			return true
		}
	}
	return false
}

// on counts the running tasks of a job, grouped by what of returns for their hosts.
func (s *Sim) on(job string, of func(*host) string) map[string]int {
	count := map[string]int{}
	for _, h := range s.hosts {
		for _, c := range h.engine.containers {
			if c.Labels.Job == job && c.State == runtime.Running {
				count[of(h)]++
			}
		}
	}
	return count
}

// checkSpread checks that the tasks of the job "even" are spread evenly. It must run before any fault has moved one.
func (s *Sim) checkSpread() {
	// Only first attempts count, because a spare may run beside its original at any time.
	n := map[string]int{}
	for _, h := range s.hosts {
		for _, c := range h.engine.containers {
			if c.Labels.Job == jobSpread && c.State == runtime.Running && c.Labels.Epoch == 1 {
				n[h.zone]++
			}
		}
	}

	if max(n["eu"]-n["us"], n["us"]-n["eu"]) > 1 {
		s.violate("uneven", "zone eu has %d tasks, zone us %d", n["eu"], n["us"])
	}
}

// checkPlace checks that a host may run a task that it accepts.
func (s *Sim) checkPlace(h *host, job string) {
	if s.plan.constraintsHold && job == jobOneZone && h.zone != "eu" {
		s.violate("astray", "%s accepts a task of %s in zone %s", h.name, job, h.zone)
	}
	if h.pool != "" {
		s.violate("astray", "%s accepts a task of %s in pool %s", h.name, job, h.pool)
	}
}

// crowded says which host runs more tasks of a job than it may, or "".
func (s *Sim) crowded(job string) string {
	count := s.on(job, func(h *host) string { return h.name })
	for _, name := range sortedKeys(count) {
		if count[name] > 1 {
			return fmt.Sprintf("%s runs %d tasks of %s", name, count[name], job)
		}
	}
	return ""
}

// brokenConstraint says which task runs where it may not, once the cluster has settled, or "".
func (s *Sim) brokenConstraint() string {
	if !s.plan.constraintsHold {
		return ""
	}
	if n := s.on(jobOneZone, func(h *host) string { return h.zone }); n["us"] > 0 {
		return fmt.Sprintf("astray: %d tasks of %s run in zone us", n["us"], jobOneZone)
	}
	if why := s.crowded(jobLimitedLater); why != "" && s.hasLowerMaxPerNode() {
		return "crowded: " + why
	}
	return ""
}
