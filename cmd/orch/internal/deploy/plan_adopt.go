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

// findVolumes finds the named volumes that exist on this machine but are unknown to the cluster, and records them in
// each service's Adopts field.
func (pc *placer) findVolumes(ctx context.Context, c console.Client) error {
	records, err := readVolumes(ctx, c)
	if err != nil {
		return fmt.Errorf("cannot list volumes: %w", err)
	}

	inCluster := map[string]bool{}
	for _, record := range records {
		if record.Used || record.Path != "" {
			inCluster[record.Name] = true
		}
	}

	local := pc.engineVolumes(ctx)
	for i := range pc.plan.Services {
		chooseAdoptions(&pc.plan.Services[i], inCluster, local)
	}
	return nil
}

// engineVolumes lists the volumes of the local Docker engine, if the project's host uses that engine and any service
// has a named volume. It only warns if that fails.
func (pc *placer) engineVolumes(ctx context.Context) localVolumes {
	usesLocalEngine := !pc.site.remote && slices.Contains(pc.site.self.Drivers, "docker")
	if !usesLocalEngine || !pc.isHost(pc.site.self) {
		return localVolumes{}
	}
	if !slices.ContainsFunc(pc.plan.Services, hasNamedVolume) {
		return localVolumes{}
	}

	local, err := pc.engine.volumes(ctx)
	if err != nil {
		pc.report.Warnf("cannot list the volumes of this host, so services may start on another node without their data: %v", err)
	}
	return local
}

func hasNamedVolume(s compose.Service) bool {
	return slices.ContainsFunc(s.Job.Volumes, api.Volume.Named)
}

// chooseAdoptions updates s.Adopts, which starts out as the volumes that are backed by a local directory. It drops the
// volumes that orch already knows, and adds those that another program such as docker compose created.
func chooseAdoptions(s *compose.Service, inCluster map[string]bool, local localVolumes) {
	// Do not adopt a volume left by an earlier orch cluster. Another node may have newer data, so the auction decides.
	s.Adopts = slices.DeleteFunc(s.Adopts, func(volume api.Volume) bool {
		return inCluster[volume.Source] || local.ofOrch[volume.Source]
	})
	if s.Job.Type == api.GlobalJob {
		return
	}

	for _, volume := range s.Job.Volumes {
		if inCluster[volume.Source] {
			continue
		}

		// On any other node, the service would start with an empty volume of the same name.
		storedInEngine := isNodeLocalVolume(volume) && volume.Directory() == ""
		if storedInEngine && local.foreign[volume.Source] {
			s.Adopts = append(s.Adopts, volume)
		}
	}
}

// isNodeLocalVolume reports whether the mount is a named volume whose data is available on only one node.
func isNodeLocalVolume(mount api.Volume) bool { return mount.Named() && !mount.Anywhere() }

// noteAdoption tells the user that the service will start on the project's host, if the cluster is about to adopt its volumes there. It
// also records that the node must allow host mounts. The service is not pinned, and can later move with its volumes.
func (pc *placer) noteAdoption(s *compose.Service) {
	if len(s.Adopts) == 0 {
		return
	}

	names := strings.Join(output.Texts(s.Adopts, pathOf), ", ")
	hasDirectory := slices.ContainsFunc(s.Adopts, func(volume api.Volume) bool { return volume.Directory() != "" })
	if hasDirectory { // the directory may not exist yet
		pc.report.Notef("%s starts on %s: it mounts %s", s.Name, pc.site.host.Name, names)
	} else {
		pc.report.Notef("%s starts on %s, which has its data in the volume %s", s.Name, pc.site.host.Name, names)
	}

	if pc.opts.DryRun { // a dry run adopts nothing, so use a constraint to show the same placement
		s.Job.Constraints = append(s.Job.Constraints, placement.OnNode(pc.site.host.ID))
	}
	pc.needs = append(pc.needs, api.AllowHostMounts)
}
