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

// findVolumes sets the Adopts of each service to its named volumes that exist on this machine but are unknown to the cluster:
// volumes that are backed by a directory here and, if ask is set, volumes that the local Docker engine has, as from docker compose.
func (pc *placer) findVolumes(ctx context.Context, c console.Client, ask bool) error {
	known, err := readVolumes(ctx, c)
	if err != nil {
		return fmt.Errorf("cannot list volumes: %w", err)
	}

	isKnown := func(v api.Volume) bool {
		return slices.ContainsFunc(known, func(k api.VolumeCopy) bool { return k.Name == v.Source && (k.Used || k.Path != "") })
	}

	var local localVolumes
	hasVolume := func(s compose.Service) bool { return slices.ContainsFunc(s.Job.Volumes, api.Volume.Named) }
	if ask && slices.ContainsFunc(pc.plan.Services, hasVolume) {
		local, err = pc.engine.volumes(ctx)
	}
	if err != nil {
		pc.report.Warnf("cannot list the volumes of this host, so services may start on another node without their data: %v", err)
	}

	for i := range pc.plan.Services {
		s := &pc.plan.Services[i]

		// An earlier cluster may have left newer data of its volumes on other nodes, so for these the auction decides.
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

// noteAdoption tells the user that s starts on this machine, if it has volumes here that the cluster is to adopt, and records that
// the node has to allow host mounts for that. The service can move later, with the volumes.
func (pc *placer) noteAdoption(s *compose.Service) {
	if len(s.Adopts) == 0 {
		return
	}

	names := strings.Join(output.Texts(s.Adopts, pathOf), ", ")
	if slices.ContainsFunc(s.Adopts, func(v api.Volume) bool { return v.Directory() != "" }) { // it may have yet to be made
		pc.report.Notef("%s starts on %s: it mounts %s", s.Name, pc.site.host.Name, names)
	} else {
		pc.report.Notef("%s starts on %s, which has its data in the volume %s", s.Name, pc.site.host.Name, names)
	}

	if pc.opts.DryRun { // a dry run adopts nothing, so a constraint has to show the place
		s.Job.Constraints = append(s.Job.Constraints, placement.OnNode(pc.site.host.ID))
	}
	pc.needs = append(pc.needs, api.AllowHostMounts)
}
