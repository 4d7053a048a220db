package deploy

// This file tells users about the anonymous volumes of docker compose containers. Only the container
// links such a volume to its service, so they have to learn its name before docker compose down.

import (
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/runtime"
)

// downHint tells the user how to remove a docker compose container. The command removes its whole
// project, so the hint first names the anonymous volumes of all the project's containers.
func (dc *dataChecker) downHint(container api.ComposeContainer, listing composeListing) string {
	project := filter(listing.containers, func(other api.ComposeContainer) bool { return other.Project == container.Project })
	command := fmt.Sprintf("run on %s: %s", listing.node.Name, dc.downCommand(container))

	advice := dc.adviseOnAnonymousVolumes(project, listing.node)
	if advice == "" {
		return "to remove the container and keep its data, " + command
	}
	return advice + ". Then, to remove the containers, " + command
}

// warnOfAnonymousVolumes warns if new services start without the anonymous volumes that they have
// under docker compose.
func (dc *dataChecker) warnOfAnonymousVolumes(listing composeListing) {
	replaced := filter(listing.containers, func(container api.ComposeContainer) bool {
		return dc.isSameProject(container) && containsService(dc.newServices(), container.Service)
	})
	if advice := dc.adviseOnAnonymousVolumes(replaced, listing.node); advice != "" {
		dc.report.Warnf("%s", advice)
	}
}

// newServices returns the services that have no job yet.
func (dc *dataChecker) newServices() []compose.Service {
	return filter(dc.plan.Services, func(s compose.Service) bool { return dc.plan.storedService(s).Name == "" })
}

// adviseOnAnonymousVolumes names the containers' anonymous volumes that no service mounts, and says
// how to mount them. It returns "" if there are none.
func (dc *dataChecker) adviseOnAnonymousVolumes(containers []api.ComposeContainer, node api.Node) string {
	var volumes []string
	var example string
	for _, container := range containers {
		for _, mount := range filter(container.Volumes, runtime.IsAnonymousMount) {
			if slices.ContainsFunc(dc.plan.Services, func(s compose.Service) bool { return s.Job.Mounts(mount.Source) }) {
				continue
			}

			volumes = append(volumes, fmt.Sprintf("%s of %s (volume %s)", mount.Target, container.Name, mount.Source))
			if example == "" {
				const format = `add "%s-kept:%s" to the volumes of %[1]s, and "%[1]s-kept: {external: true, name: '%[3]s'}" to the top-level volumes`
				example = fmt.Sprintf(format, container.Service, mount.Target, mount.Source)
			}
		}
	}
	if len(volumes) == 0 {
		return ""
	}

	return fmt.Sprintf("orch does not take over the anonymous volumes of docker compose on %s: %s. "+
		"To keep using their data, mount each by name. For example, %s", node.Name, strings.Join(volumes, ", "), example)
}
