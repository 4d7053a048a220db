package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy/placement"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
)

// The cluster searches for existing volumes, and decides which ones tasks use. A deploy needs the
// result early, because it pins some services and creates some volumes before it writes the jobs.

// A foundVolume is a volume on one node that a service will use, or waits for.
type foundVolume struct {
	api.PlanData
	mount api.Volume
}

// searchVolumes has the cluster search for the services' volumes that are not among the recorded
// ones, and stores the results in the plan.
func (pc *placer) searchVolumes(ctx context.Context, c console.Client, recorded map[string]bool) error {
	constraints := pc.plan.placement().ExpectedConstraints()
	results := make([]*api.Plan, len(pc.plan.Services))

	var searches errgroup.Group
	searches.SetLimit(maxParallelQueries)
	for i, s := range pc.plan.Services {
		if !slices.ContainsFunc(s.Job.BindingVolumes(0), func(name string) bool { return !recorded[name] }) {
			continue
		}

		write := preview.Write{Job: s.Job, Old: pc.plan.stored[s.Job.Name]}
		if expected, ok := constraints[s.Job.Name]; ok {
			write.Job.Constraints = expected
		}
		searches.Go(func() error {
			result, err := write.Plan(ctx, c)
			if err == nil {
				results[i] = &result
			} else if !isRejection(err) { // a later check reports a rejection, with better advice
				return fmt.Errorf("cannot search for the volumes of %s: %w", s.Name, err)
			}
			return nil
		})
	}
	if err := searches.Wait(); err != nil {
		return err
	}

	for i, result := range results {
		if result == nil {
			continue
		}

		// A task that waits for a volume would leave the release half applied.
		missing := filter(result.Data, func(data api.PlanData) bool { return data.Effect == api.DataMissing })
		if len(missing) > 0 {
			return api.Errorf(api.VolumeNotFound, "cannot deploy %s (nothing was changed): %s", pc.plan.Project, missing[0].Detail)
		}
		pc.noteFinds(&pc.plan.Services[i], result.Data)
	}
	return nil
}

// isRejection reports whether the cluster has refused a request, instead of failing to answer it.
func isRejection(err error) bool {
	if _, answered := errors.AsType[*api.Error](err); !answered {
		return false
	}
	failures := []api.Code{api.NotReady, api.NodeUnreachable, api.TooMany, api.ClockOff, api.Internal}
	return !slices.Contains(failures, api.CodeOf(err))
}

// noteFinds adds the candidates among a service's search results to the plan.
func (pc *placer) noteFinds(s *compose.Service, results []api.PlanData) {
	candidates := filter(results, func(result api.PlanData) bool {
		return result.Node != "" && result.Effect != api.DataExcluded && result.Effect != api.DataUnsearched
	})

	// A volume for a directory is created on the project's host, unless an earlier cluster has left
	// it there. That cluster may have moved the data, so the search decides.
	s.Adopts = slices.DeleteFunc(s.Adopts, func(volume api.Volume) bool {
		return slices.ContainsFunc(candidates, func(found api.PlanData) bool {
			return found.Source == volume.Source && found.Node == pc.site.host.ID && !found.Foreign
		})
	})

	for _, found := range candidates {
		hasName := func(volume api.Volume) bool { return volume.Source == found.Source }
		if slices.ContainsFunc(s.Adopts, hasName) {
			continue
		}

		// The service starts at its directory, so data elsewhere does not determine its node.
		if len(s.Adopts) > 0 && (found.Node != pc.site.host.ID || found.Effect == api.DataUndecided) {
			continue
		}

		mount := api.NamedVolume(found.Source, "")
		if i := slices.IndexFunc(s.Job.Volumes, hasName); i >= 0 {
			mount = s.Job.Volumes[i]
		}
		pc.plan.found = append(pc.plan.found, foundVolume{PlanData: found, mount: mount})

		if found.Effect == api.DataFound || found.Effect == api.DataDenied {
			pc.report.Notef("%s starts on %s, which has its data in the volume %s", s.Name, found.NodeName, found.Source)
		}
	}
}

// checkFoundPermissions fails if a node does not let tasks use the volume that was found on it.
func (pc *placer) checkFoundPermissions(ctx context.Context, c console.Client) error {
	for _, found := range pc.plan.found {
		if found.Effect != api.DataDenied || !found.Foreign {
			continue
		}
		if found.Node == pc.site.host.ID { // checked with the host's other permissions
			pc.hostPermissions = append(pc.hostPermissions, api.AllowHostMounts)
			continue
		}

		node, err := c.Node(ctx, string(found.Node))
		if err != nil {
			return fmt.Errorf("cannot read the permissions of node %s: %w", found.NodeName, err)
		}
		if needs := []string{api.AllowHostMounts}; !allows(node, needs) {
			return pc.permissionError(node, needs)
		}
	}
	return nil
}

// volumesWithFinds returns the volume records, and each found volume as if it were a primary. This
// includes the candidates that await the user's choice, so that no service is pinned to one of them.
func (p *plan) volumesWithFinds(ctx context.Context, c console.Client) ([]api.VolumeCopy, error) {
	volumes, err := readVolumes(ctx, c)
	for _, found := range p.found {
		volumes = append(volumes, api.VolumeCopy{Name: found.Source, Node: found.Node, NodeName: found.NodeName, Used: true})
	}
	return volumes, err
}

// withoutUndecided drops the groups whose services all wait until the user chooses their data. It
// fails if only some would wait, because the node of the others would then make that choice.
func (pc *placer) withoutUndecided(groups []placement.Group) (decided []placement.Group, err error) {
	undecided := filter(pc.plan.found, func(found foundVolume) bool { return found.Effect == api.DataUndecided })
	for _, group := range groups {
		var choices []foundVolume // one for each service that waits
		for _, s := range group {
			if i := slices.IndexFunc(undecided, func(found foundVolume) bool { return s.Job.Mounts(found.Source) }); i >= 0 {
				choices = append(choices, undecided[i])
			}
		}

		if len(choices) == 0 {
			decided = append(decided, group)
		} else if len(choices) < len(group) {
			return nil, api.Errorf(api.VolumeDiffers, "cannot deploy %s (nothing was changed): %s", pc.plan.Project, choices[0].Detail).
				WithHint("%s must start on one node, so choose it first and deploy again", group)
		}
	}
	return decided, nil
}

// registerFinds records the foreign volumes that services will use, so that related services can
// follow them even if they start earlier.
func (pr *preparer) registerFinds(ctx context.Context, c console.Client) {
	for _, found := range pr.plan.found {
		if found.Effect != api.DataFound || !found.Foreign {
			continue
		}

		// Ownership decides what down -v deletes and what tokens may use. A volume on the user's own machine does not become the
		// project's.
		request := volumeCreation(found.mount, found.Node)
		onThisMachine := !pr.site.remote && found.Node == pr.site.connected.ID
		if !onThisMachine && !found.mount.External {
			request.Project = pr.plan.Project
		}

		// An error is harmless, as with a deploy token: the task finds and records the volume itself.
		_, _ = c.CreateVolume(ctx, request)
	}
}
