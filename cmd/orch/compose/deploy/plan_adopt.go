package deploy

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy/placement"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// dropRecordedAdoptions removes the volumes that the cluster already uses from each service's
// Adopts, and returns the names of all such volumes.
func (pc *placer) dropRecordedAdoptions(records []api.VolumeCopy) map[string]bool {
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
	return inCluster
}

// dropStaleAdoptions removes from each service's Adopts the volumes of which the project's host has a copy or a leftover. The cluster
// does not search for a volume that has a record, and an adoption would make that data the primary although it may be outdated.
func (pc *placer) dropStaleAdoptions(records []api.VolumeCopy) {
	isOnHost := func(volume api.Volume) bool {
		return slices.ContainsFunc(records, func(r api.VolumeCopy) bool { return r.Name == volume.Source && r.Node == pc.site.host.ID })
	}
	for i := range pc.plan.Services {
		s := &pc.plan.Services[i]
		s.Adopts = slices.DeleteFunc(s.Adopts, isOnHost)
	}
}

func hasNamedVolume(s compose.Service) bool {
	return slices.ContainsFunc(s.Job.Volumes, api.Volume.Named)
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
