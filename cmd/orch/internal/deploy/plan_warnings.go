package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// warn tells the user about effects of the validated plan that may be surprising.
func (pl *planner) warn(ctx context.Context, c console.Client) {
	pl.noteCopies()
	pl.warnOfDowntime()
	pl.warnOfAccess()
	pl.warnOfMissingImages(ctx, c)
}

// noteCopies tells the user which files and directories are copied into tasks instead of being mounted, because later local edits will not
// reach the tasks. It also warns that writes to such copies are lost. Each copy is reported when it is first deployed, and in every dry
// run.
func (pl *planner) noteCopies() {
	var names, writable []string
	for _, s := range pl.plan.Services {
		for _, file := range s.Copies {
			if !pl.opts.DryRun && file.IsIn(pl.plan.storedService(s)) {
				continue
			}
			names = append(names, file.Name)
			if !file.ReadOnly {
				writable = append(writable, fmt.Sprintf("%s (%s)", file.Name, file.Where))
			}
		}
	}

	if len(names) > 0 {
		pl.report.Notef("Tasks use a copy of %s. To apply later edits, run: orch deploy",
			strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ", "))
	}

	if len(writable) > 0 {
		pl.report.Warnf("changes that a task makes to its copy of %s are lost; add :ro if the file is only read, "+
			"or mount its directory to keep changes",
			strings.Join(writable, ", "))
	}
}

// warnOfDowntime warns if all replicas of a public service must run on one node because they write to the same volume. A user who runs
// several replicas expects to avoid downtime. The warning is not repeated if the deployed job already has several replicas and writes data.
func (pl *planner) warnOfDowntime() {
	for _, s := range pl.plan.Services {
		old := pl.plan.stored[s.Job.Name]
		isPublic := len(s.Job.Domains) > 0 || slices.ContainsFunc(s.Job.Ports, api.Port.Ingress)
		wasWarned := old.Replicas > 1 && old.Writes()
		data := sharedData(s.Job)
		if !isPublic || s.Job.Replicas < 2 || wasWarned || data == "" {
			continue
		}

		pl.report.Warnf("all replicas of %s run on one node, because they write to %s. Expect downtime if that node fails. "+
			"To avoid it, use object storage or an NFS volume", s.Name, data)

		stopsService := func(step compose.Service) bool { return step.StepOf == s.Name && step.Job.BothWrite(s.Job) != "" }
		if slices.ContainsFunc(pl.plan.Services, stopsService) {
			pl.report.Warnf("each deploy causes downtime, because %s stops while its pre_start can write to %s. To avoid it, "+
				"mount the volume with :ro in the step", s.Name, data)
		}
	}
}

// sharedData returns the name of a writable volume that ties all of the job's tasks to one node, or "" if there is none.
func sharedData(job api.Job) string {
	// A volume that both slot 0 and slot 1 use is shared, as opposed to a per-task volume.
	for _, name := range job.BindingVolumes(0) {
		if job.WritesVolume(name) && slices.Contains(job.BindingVolumes(1), name) {
			return name
		}
	}
	return ""
}

// warnOfMissingImages warns if a service cannot start because its pull policy is "never" and no node has its image. It checks only images
// that are new to the service and that this deploy does not provide.
func (pl *planner) warnOfMissingImages(ctx context.Context, c console.Client) {
	builders := slices.Concat(pl.plan.Services, pl.plan.Builders)
	toCheck := slices.DeleteFunc(slices.Clone(pl.plan.Services), func(s compose.Service) bool {
		isBuilt := slices.ContainsFunc(builders, func(b compose.Service) bool { return b.Build != nil && b.Job.Image == s.Job.Image })
		return s.Job.Pull != "never" || isBuilt || s.Job.Image == pl.plan.storedService(s).Image
	})
	lister, err := console.As[api.ImageLister](c)
	if err != nil || len(toCheck) == 0 || len(pl.plan.prebuilt) > 0 {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	list, err := lister.ListImages(ctx)
	if err != nil || len(list.Missing) > 0 { // a node that did not respond may have the image
		return
	}

	for _, s := range toCheck {
		// Only references by tag can be compared with the list.
		name, err := reference.ParseDockerRef(s.Job.Image)
		tagged, isTag := name.(reference.NamedTagged)
		if err != nil || !isTag || strings.HasPrefix(s.Job.Image, "sha256:") {
			continue
		}
		matches := func(i api.NodeImage) bool {
			return i.Repository == reference.FamiliarName(tagged) && i.Tag == tagged.Tag()
		}
		if !slices.ContainsFunc(list.Images, matches) {
			pl.report.Warnf("%s cannot start: no node has the image %s, and its pull policy is never", s.Name, s.Job.Image)
		}
	}
}

// warnOfUnplaceable warns about services whose constraints or reservations no node could satisfy, even with no other tasks. This is not an
// error, because a suitable node may be about to join.
func (pl *planner) warnOfUnplaceable(ctx context.Context, c console.Client) error {
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return fmt.Errorf("cannot list nodes: %w", err)
	}

	for _, s := range pl.plan.Services {
		allowed := slices.DeleteFunc(slices.Clone(nodes), func(n api.Node) bool { return s.Job.Misfit(n.Traits()) != "" })
		switch {
		case !startsAtOnce(s.Job) || len(nodes) == 0:
			// No task needs a node yet, or there are no nodes to compare.
		case len(allowed) == 0:
			pl.report.Warnf("%s cannot start: no node meets its constraints (%s: %s)", s.Name, nodes[0].Name, s.Job.Misfit(nodes[0].Traits()))
		case !slices.ContainsFunc(allowed, func(n api.Node) bool { return s.Job.Resources.Fits(n.Capacity) }):
			pl.report.Warnf("%s cannot start: it reserves more CPUs or memory than any suitable node has", s.Name)
		}
	}
	return nil
}

// checkPlatforms warns about services that require a platform that no node has.
func (pl *planner) checkPlatforms(ctx context.Context, c console.Client) error {
	if !slices.ContainsFunc(pl.plan.Services, func(s compose.Service) bool { return s.Platform != "" }) {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return fmt.Errorf("cannot read the platforms of the nodes: %w", err)
	}

	for _, s := range pl.plan.Services {
		fits := func(n api.Node) bool {
			return !slices.ContainsFunc(s.Job.Constraints, func(c string) bool {
				return strings.HasPrefix(c, "node.platform.") && c != "node.platform.os=="+n.OS && c != "node.platform.arch=="+n.Arch
			})
		}
		if s.Platform != "" && !slices.ContainsFunc(nodes, fits) {
			pl.report.Warnf("no node has platform %s, so %s cannot run; if its image supports other platforms, "+
				"remove platform from the Compose file", s.Platform, s.Name)
		}
	}
	return nil
}

// noteIsolation warns if the Compose files declare networks but the cluster does not enforce network isolation. If isolation is enforced,
// it instead reports the existing networks that become internal. It always returns nil, and prints nothing if the node is unreachable.
func (pl *planner) noteIsolation(ctx context.Context, c console.Client) error {
	declaresNetworks := func(s compose.Service) bool {
		return s.Job.Labels[api.LabelNetworks] != "" || len(s.Job.InternalNetworks()) > 0
	}
	if !slices.ContainsFunc(pl.plan.Services, declaresNetworks) {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	list, err := console.AskNetworks(ctx, c, api.NetworkServer.Networks)
	switch {
	case list.Isolated:
		pl.noteInternal(list)
	case err == nil, api.CodeOf(err) == api.NotSupported:
		pl.report.Warnf("the networks of %s are not enforced: the cluster is open, "+
			"so every container can reach every service and the internet; to enforce them, run: orch network isolate", pl.plan.Project)
	}
	return nil
}

// noteInternal tells the user which existing networks become internal with this deploy.
func (pl *planner) noteInternal(list api.NetworkList) {
	for _, network := range list.Networks {
		makesInternal := func(s compose.Service) bool {
			wasInternal := slices.Contains(pl.plan.stored[s.Job.Name].InternalNetworks(), network.Name)
			return slices.Contains(s.Job.InternalNetworks(), network.Name) && !wasInternal
		}
		if network.InternalBy == "" && slices.ContainsFunc(pl.plan.Services, makesInternal) {
			pl.report.Notef("note: the network %s becomes internal: services that are only on internal networks lose outbound access",
				network.Name)
		}
	}
}
