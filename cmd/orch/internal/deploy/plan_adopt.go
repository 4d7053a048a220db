package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy/placement"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// findVolumes finds the named volumes that exist on this machine but are unknown to the cluster, and records them in each service's Adopts
// field. These are volumes backed by a local directory and, if queryEngine is set, volumes that another program such as docker compose
// created in the local Docker engine.
func (pc *placer) findVolumes(ctx context.Context, c console.Client, queryEngine bool) error {
	known, err := readVolumes(ctx, c)
	if err != nil {
		return fmt.Errorf("cannot list volumes: %w", err)
	}

	isKnown := func(v api.Volume) bool {
		return slices.ContainsFunc(known, func(k api.VolumeCopy) bool { return k.Name == v.Source && (k.Used || k.Path != "") })
	}

	var local localVolumes
	hasVolume := func(s compose.Service) bool { return slices.ContainsFunc(s.Job.Volumes, api.Volume.Named) }
	if queryEngine && slices.ContainsFunc(pc.plan.Services, hasVolume) {
		local, err = pc.engine.volumes(ctx)
	}
	if err != nil {
		pc.report.Warnf("cannot list the volumes of this host, so services may start on another node without their data: %v", err)
	}

	for i := range pc.plan.Services {
		s := &pc.plan.Services[i]

		// Do not adopt a volume left by an earlier orch cluster. Another node may have newer data, so the auction decides.
		s.Adopts = slices.DeleteFunc(s.Adopts, func(v api.Volume) bool { return isKnown(v) || local.ofOrch[v.Source] })

		for _, v := range s.Job.Volumes {
			inEngine := v.Named() && !v.Anywhere() && v.Directory() == ""
			// On any other node, the service would start with an empty volume of the same name.
			if inEngine && s.Job.Type != api.GlobalJob && !isKnown(v) && local.foreign[v.Source] {
				s.Adopts = append(s.Adopts, v)
			}
		}
	}
	return nil
}

// noteAdoption tells the user that the service will start on the project's host, if the cluster is about to adopt its volumes there. It
// also records that the node must allow host mounts. The service is not pinned, and can later move with its volumes.
func (pc *placer) noteAdoption(s *compose.Service) {
	if len(s.Adopts) == 0 {
		return
	}

	names := strings.Join(output.Texts(s.Adopts, pathOf), ", ")
	if slices.ContainsFunc(s.Adopts, func(v api.Volume) bool { return v.Directory() != "" }) { // the directory may not exist yet
		pc.report.Notef("%s starts on %s: it mounts %s", s.Name, pc.site.host.Name, names)
	} else {
		pc.report.Notef("%s starts on %s, which has its data in the volume %s", s.Name, pc.site.host.Name, names)
	}

	if pc.opts.DryRun { // a dry run adopts nothing, so use a constraint to show the same placement
		s.Job.Constraints = append(s.Job.Constraints, placement.OnNode(pc.site.host.ID))
	}
	pc.needs = append(pc.needs, api.AllowHostMounts)
}
