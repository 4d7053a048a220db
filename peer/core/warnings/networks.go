package warnings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/isolation"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/rights"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// choosesNames reports whether a job has other networks or DNS names than those that follow from its project and name.
func choosesNames(job api.Job) bool {
	return job.Labels[api.LabelNetworks] != "" || len(job.Aliases) > 0 || job.Hostname != ""
}

func (w Write) takenNames() []api.Warning {
	old, next := w.oldSpec(), &w.Next.Spec
	if !w.Next.ShouldRun() || w.Next.Lifecycle().Batch || !choosesNames(*old) && !choosesNames(*next) {
		return nil
	}
	if w.starts() {
		return namesTaken(w.World().Rights(), nil, next)
	}

	sameNames := slices.Equal(old.Aliases, next.Aliases) && old.Hostname == next.Hostname && old.Project() == next.Project()
	if sameNames && slices.Equal(old.Networks(), next.Networks()) {
		return nil
	}
	return namesTaken(w.World().Rights(), old, next)
}

// namesTaken warns of each DNS name that a running job takes from a job of another project. Current is nil if the job did not run before.
func namesTaken(cluster *rights.Cluster, current, next *api.Job) (warnings []api.Warning) {
	warned := map[string]bool{}
	for contest := range cluster.Contests(current, next) {
		if contest.Displaces && !warned[contest.Name] {
			warned[contest.Name] = true
			warnings = append(warnings, one(api.WarnNameTaken, contest.Name, contest.Describe(next), "")...)
		}
	}
	return warnings
}

// egress compares all jobs of an isolated cluster, since the mark of one job makes a network internal for all.
func (w Write) egress() []api.Warning {
	old, next := w.oldSpec(), &w.Next.Spec
	marksNetworks := mayMarkNetworks(old) || mayMarkNetworks(next)
	changesMarks := marksNetworks &&
		(w.starts() || !w.Next.ShouldRun() || !slices.Equal(old.InternalNetworks(), next.InternalNetworks()))
	changesNetworks := w.Old != nil && (!slices.Equal(old.Networks(), next.Networks()) || old.NetworkMode != next.NetworkMode ||
		!slices.Equal(old.HostNamespaces, next.HostNamespaces) || w.Old.HasCanaries() && !w.Next.HasCanaries())
	if !changesMarks && !changesNetworks || !w.World().Index.Isolation.Isolated {
		return nil
	}
	return egressChanges(isolation.Attachments(w.World().Index.Jobs), isolation.Attachments(w.after().Index.Jobs))
}

// mayMarkNetworks reports whether the job makes networks internal for other jobs while it runs. Steps and one-off commands do not.
func mayMarkNetworks(job *api.Job) bool {
	return !record.LifecycleOf(job).Batch && len(job.InternalNetworks()) > 0
}

// egressChanges warns of each job that has networks both before and after a change, and is internal in only one of these.
func egressChanges(before, after map[string]api.Attachment) (warnings []api.Warning) {
	for _, job := range slices.Sorted(maps.Keys(after)) {
		was, now := before[job], after[job]
		if len(was.Networks) == 0 || len(now.Networks) == 0 || was.Internal == now.Internal {
			continue
		}

		detail := job + " can now reach the LAN and the internet: it is no longer limited to internal networks"
		if now.Internal {
			detail = fmt.Sprintf("job %s can no longer reach the LAN or the internet: all its networks (%s) are now internal",
				job, strings.Join(now.Networks, ", "))
		}
		warnings = append(warnings, one(api.WarnEgressChanged, job, detail, "")...)
	}
	return warnings
}

// DeclaresNetworks reports whether a job has networks that only an isolated cluster enforces.
func DeclaresNetworks(job api.Job) bool {
	return job.Labels[api.LabelNetworks] != "" || len(job.InternalNetworks()) > 0
}

func (w Write) openCluster() []api.Warning {
	old, next := w.oldSpec(), &w.Next.Spec
	sameNetworks := slices.Equal(old.Networks(), next.Networks()) && slices.Equal(old.InternalNetworks(), next.InternalNetworks())
	if !DeclaresNetworks(*next) || w.Old != nil && sameNetworks {
		return nil
	}
	if setting := &w.World().Index.Isolation; setting.Isolated || setting.IsChosen() {
		return nil
	}

	detail := fmt.Sprintf("the networks of %s are not enforced: the cluster is open, "+
		"so every container can reach every service and the internet", cmp.Or(next.Project(), next.Name))
	return one(api.WarnNotIsolated, next.Name, detail, "to enforce them, run: orch network isolate")
}

// missingNetwork warns of the nodes without a task network on which a service that the write starts has to run.
func (w Write) missingNetwork() (warnings []api.Warning) {
	job := &w.Next.Spec
	if w.AllHaveTaskNetwork || !w.starts() || job.Driver != "docker" || w.Next.Lifecycle().Batch {
		return nil
	}

	view := w.World()
	var lacking []*world.Node
	for _, node := range view.Nodes {
		if !view.IsEligible(node, w.Next) {
			continue
		}
		if node.WhyNoTaskNetwork() != "" && node.LacksNetworkFor(job) {
			lacking = append(lacking, node)
		} else if !w.Next.Lifecycle().Global {
			return nil // auctions prefer this node
		}
	}

	slices.SortFunc(lacking, func(a, b *world.Node) int { return strings.Compare(a.Name, b.Name) })
	for _, node := range lacking {
		detail := fmt.Sprintf("node %s has no task network, so service names, domains and ingress ports do not work there for %s: %s",
			node.Name, job.Name, node.WhyNoTaskNetwork())
		warnings = append(warnings, one(api.WarnNoTaskNetwork, job.Name, detail, "")...)
	}
	return warnings
}
