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

// dropRecordedAdoptions removes the volumes that the cluster already knows from each service's
// Adopts, and returns the names of all such volumes.
func (pc *placer) dropRecordedAdoptions(ctx context.Context, c console.Client) (map[string]bool, error) {
	records, err := readVolumes(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("cannot list volumes: %w", err)
	}

	pc.warnOfNameClashes(records)

	inCluster := map[string]bool{}
	for _, record := range records {
		if record.Used || record.Path != "" {
			inCluster[record.Name] = true
		}
	}

	for i := range pc.plan.Services {
		s := &pc.plan.Services[i]
		s.Adopts = slices.DeleteFunc(s.Adopts, func(volume api.Volume) bool { return inCluster[volume.Source] })
	}
	return inCluster, nil
}

// adoptLocalVolumes stands in for the cluster's search if the connected node has version 0.6.0 or
// older. It finds only the volumes on this machine.
func (pc *placer) adoptLocalVolumes(ctx context.Context, services []*compose.Service, inCluster map[string]bool) {
	if len(services) == 0 {
		return
	}

	local := pc.listLocalVolumes(ctx)
	for _, s := range services {
		chooseAdoptions(s, inCluster, local)
	}
}

// listLocalVolumes lists the Docker volumes on this machine, so that services can keep using their data. The result is empty
// unless this machine is the node that the project is deployed on. A failure is only a warning.
func (pc *placer) listLocalVolumes(ctx context.Context) localVolumes {
	usesLocalEngine := !pc.site.remote && slices.Contains(pc.site.connected.Drivers, "docker")
	if !usesLocalEngine || !pc.isHost(pc.site.connected) {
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
// created are dropped from the list, and volumes created by another program, such as docker compose, are added.
func chooseAdoptions(s *compose.Service, inCluster map[string]bool, local localVolumes) {
	// Do not adopt a volume left by an earlier orch cluster. Another node may have newer data, so the scheduler decides.
	s.Adopts = slices.DeleteFunc(s.Adopts, func(volume api.Volume) bool {
		return local.createdByOrch[volume.Source]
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
