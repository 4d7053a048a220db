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

// findVolumesToAdopt finds the named volumes that exist on this machine but are unknown to the cluster, such as those of
// docker compose. It lists them in each service's Adopts field, so that the cluster takes them over with their data.
func (pc *placer) findVolumesToAdopt(ctx context.Context, c console.Client) error {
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

	local := pc.listLocalVolumes(ctx)
	for i := range pc.plan.Services {
		chooseAdoptions(&pc.plan.Services[i], inCluster, local)
	}
	return nil
}

// listLocalVolumes lists the Docker volumes on this machine, so that services can keep using their data. The result is empty
// unless this machine is the node that the project is deployed on. A failure is only a warning.
func (pc *placer) listLocalVolumes(ctx context.Context) localVolumes {
	usesLocalEngine := !pc.site.remote && slices.Contains(pc.site.connected.Drivers, "docker")
	if !usesLocalEngine || !pc.isHost(pc.site.connected) {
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

// chooseAdoptions decides which existing local volumes the cluster takes over ("adopts") for the service, so that the
// service keeps its data. Initially, s.Adopts lists the volumes that are backed by a local directory. Volumes that orch
// already knows are dropped from the list, and volumes created by another program, such as docker compose, are added.
func chooseAdoptions(s *compose.Service, inCluster map[string]bool, local localVolumes) {
	// Do not adopt a volume left by an earlier orch cluster. Another node may have newer data, so the scheduler decides.
	s.Adopts = slices.DeleteFunc(s.Adopts, func(volume api.Volume) bool {
		return inCluster[volume.Source] || local.createdByOrch[volume.Source]
	})
	if s.Job.Type == api.GlobalJob {
		return
	}

	for _, volume := range s.Job.Volumes {
		if inCluster[volume.Source] {
			continue
		}

		// On any other node, the service would start with an empty volume of the same name.
		storedByDocker := isNodeLocalVolume(volume) && volume.Directory() == ""
		if storedByDocker && local.foreign[volume.Source] {
			s.Adopts = append(s.Adopts, volume)
		}
	}
}

// isNodeLocalVolume reports whether the mount is a named volume whose data is available on only one node.
func isNodeLocalVolume(mount api.Volume) bool { return mount.Named() && !mount.Anywhere() }

// planStartAtVolumes handles a service whose existing volumes the cluster is about to take over (s.Adopts). It tells the
// user that the service starts on the node with those volumes, and records that this node must allow host mounts. The
// service can later move with its volumes.
func (pc *placer) planStartAtVolumes(s *compose.Service) {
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
	pc.hostPermissions = append(pc.hostPermissions, api.AllowHostMounts)
}
