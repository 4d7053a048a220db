package jobview

import (
	"context"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/peer/core/warnings"
)

// missingNetwork warns of services that run on a node without a task network, or can run on no other. If a request fails, it prints
// nothing, and the node's alert remains.
func (w Write) missingNetwork(ctx context.Context, c console.Client) {
	jobs := slices.DeleteFunc(slices.Clone(w.Jobs), func(job api.Job) bool {
		return job.Driver != "docker" || job.Type == api.BatchJob || slices.Contains(job.HostNamespaces, "network")
	})
	if len(jobs) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return
	}
	lacking := slices.DeleteFunc(slices.Clone(nodes), func(node api.Node) bool { return node.NoTaskNetwork == "" })
	if len(lacking) == 0 {
		return
	}
	services, err := c.Services(ctx)
	if err != nil {
		return
	}

	for _, node := range lacking {
		var affected []string
		for _, job := range jobs {
			// After a dry run or with --detach, no task may be placed yet.
			hasChoice := slices.ContainsFunc(nodes, func(other api.Node) bool { return other.NoTaskNetwork == "" && isCandidate(other, job) })
			if hasTaskOn(services, job.Name, node.ID) || !hasChoice && isCandidate(node, job) {
				affected = append(affected, job.Name)
			}
		}

		if len(affected) > 0 {
			w.Report.Warnf("%s", warnings.NoTaskNetwork(node.Name, node.NoTaskNetwork, affected...).Detail)
		}
	}
}

// isCandidate reports whether the node would take a task of the job if it had the capacity.
func isCandidate(node api.Node, job api.Job) bool {
	takesTasks := node.Status == api.NodeReady && !node.Cordoned
	return takesTasks && slices.Contains(node.Drivers, job.Driver) && job.Misfit(node.Traits()) == ""
}

func hasTaskOn(services []api.NamedService, job string, node api.NodeID) bool {
	for _, service := range services {
		if service.Job == job {
			return slices.ContainsFunc(service.Tasks, func(task api.ServiceTask) bool { return task.Node == node })
		}
	}
	return false
}
