package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy/placement"
)

// findVolumes sets the Adopts of each service to its named volumes that exist on this machine but are unknown to the cluster:
// volumes that are backed by a directory here and, if ask is set, volumes that the local Docker engine has, as from docker compose.
func (d *command) findVolumes(ctx context.Context, c cli.Client, ask bool) error {
	known, err := readVolumes(ctx, c)
	if err != nil {
		return fmt.Errorf("cannot find out which volumes the cluster has: %w", err)
	}
	isKnown := func(v api.Volume) bool {
		return slices.ContainsFunc(known, func(k api.VolumeCopy) bool { return k.Name == v.Source && (k.Used || k.Path != "") })
	}
	there := map[string]bool{}   // a volume that orch has made is listed with its label, and so matches no name
	earlier := map[string]bool{} // those that an earlier cluster has left. Other nodes may have newer data, so the auction decides
	if ask && slices.ContainsFunc(d.plan.Services, func(s compose.Service) bool {
		return slices.ContainsFunc(s.Job.Volumes, api.Volume.Named)
	}) {
		listed, err := d.docker(ctx, nil, "volume", "ls", "--format", `{{.Name}} {{.Label "orch.volume"}}`)
		if err != nil {
			d.say("warning: services may begin without their data on another machine, since it is unknown which volumes this one has: %v",
				err)
		}
		for line := range strings.SplitSeq(listed, "\n") {
			there[strings.TrimSpace(line)] = true
			if name, label, _ := strings.Cut(strings.TrimSpace(line), " "); label != "" {
				earlier[name] = true
			}
		}
	}
	for i := range d.plan.Services {
		s := &d.plan.Services[i]
		s.Adopts = slices.DeleteFunc(s.Adopts, func(v api.Volume) bool { return isKnown(v) || earlier[v.Source] })
		for _, v := range s.Job.Volumes {
			inEngine := v.Named() && !v.Anywhere() && v.Directory() == ""
			if inEngine && s.Job.Type != api.GlobalJob && !isKnown(v) && there[v.Source] {
				s.Adopts = append(s.Adopts, v)
			}
		}
	}
	return nil
}

// noteAdoption tells the user that s starts on this machine, if it has volumes here that the cluster is to adopt, and records that
// the node has to allow host mounts for that. The service can move later, with the volumes.
func (d *command) noteAdoption(s *compose.Service) {
	if len(s.Adopts) == 0 {
		return
	}
	if slices.ContainsFunc(s.Adopts, func(v api.Volume) bool { return v.Directory() != "" }) { // it may have yet to be made
		d.say("%s starts on %s: it mounts %s", s.Name, d.host.Name, strings.Join(cli.Texts(s.Adopts, pathOf), ", "))
	} else {
		d.say("%s starts on %s, which has its data in the volume %s", s.Name, d.host.Name, strings.Join(cli.Texts(s.Adopts, pathOf), ", "))
	}
	if d.dryRun { // a dry run adopts nothing, so a constraint has to show the place
		s.Job.Constraints = append(s.Job.Constraints, placement.OnNode(d.host.ID))
	}
	d.needs = append(d.needs, api.AllowHostMounts)
}

// adopt registers with the cluster the volumes that the services have on this machine. If the node refuses, because it runs an
// earlier release or the token lacks the right, the service is constrained to this machine instead.
func (d *command) adopt(ctx context.Context, c cli.Client) error {
	for i := range d.plan.Services {
		s := &d.plan.Services[i]
		for _, v := range s.Adopts {
			_, err := c.CreateVolume(ctx, api.VolumeCreation{Name: v.Source, Node: string(d.host.ID), Driver: v.Driver, Options: v.Options})
			if api.CodeOf(err) == api.VolumeDiffers || ctx.Err() != nil {
				return fmt.Errorf("cannot use the volume %s of %s: %w", v.Source, d.hostName(), err)
			}
			if err != nil {
				d.say("warning: %s can run only on %s, since the cluster does not take over its volume: %v", s.Name, d.hostName(), err)
				s.Job.Constraints = append(s.Job.Constraints, placement.OnNode(d.host.ID))
				break
			}
		}
	}
	return nil
}
