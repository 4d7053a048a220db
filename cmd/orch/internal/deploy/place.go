package deploy

import (
	"context"
	"fmt"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy/placement"
)

// planner returns a planner that works on d.plan, with what d has read of the cluster so far.
func (d *command) planner() *placement.Planner {
	local := d.hasNodeDir() || isLocal(d.host)
	return &placement.Planner{Plan: &d.plan, All: d.allServices, Jobs: d.jobs, Self: d.host, Local: local, DryRun: d.dryRun}
}

// accept prints what p has decided, and records what d.host has to allow for that.
func (d *command) accept(p *placement.Planner) {
	for _, line := range p.Notes {
		d.say("%s", line)
	}
	d.needs = append(d.needs, p.Needs...)
}

// placeMonitoring places services that mount the Docker socket, /proc, /sys or / on the host of the project, together
// with the services that share a volume or a network namespace with them.
func (d *command) placeMonitoring(ctx context.Context, c cli.Client) (err error) {
	groups := d.planner().MonitoringGroups()
	if len(groups) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	if d.host.ID == "" {
		d.host, err = c.Node(ctx, "self")
	}
	if err != nil {
		return fmt.Errorf("cannot find out which node this machine is: %w", err)
	}
	var cluster placement.Cluster
	cluster.Nodes, err = c.Nodes(ctx)
	if err != nil {
		return fmt.Errorf("cannot find out which machines the cluster has: %w", err)
	}
	cluster.Volumes, err = readVolumes(ctx, c)
	if err != nil {
		return fmt.Errorf("cannot find out which volumes the cluster has: %w", err)
	}
	p := d.planner()
	p.PlaceMonitoring(groups, cluster)
	d.accept(p)
	return nil
}

// colocate makes sure that services which share a volume start on one machine. It records in d.newVolumes the volumes that have
// to be created for that before any service starts.
func (d *command) colocate(ctx context.Context, c cli.Client) (err error) {
	p := d.planner()
	groups := p.GroupsWithVolumes()
	if len(groups) == 0 {
		return nil
	}
	reading, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	var cluster placement.Cluster
	cluster.Nodes, err = c.Nodes(reading)
	if err != nil {
		return fmt.Errorf("cannot find out where services that share a volume can run: %w", err)
	}
	cluster.Volumes, err = readVolumes(reading, c)
	if err != nil {
		return fmt.Errorf("cannot find out which volumes the cluster has: %w", err)
	}
	d.newVolumes, err = p.Colocate(groups, cluster, func(job api.Job) api.NodeID { return d.dryAuction(ctx, c, job) })
	d.accept(p)
	return err
}

// dryAuction returns the node on which the cluster would place a task of job, or "" if there is none. It stores nothing.
func (d *command) dryAuction(ctx context.Context, c cli.Client, job api.Job) api.NodeID {
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	planned, err := c.Plan(ctx, job, false, d.options(job))
	if err != nil {
		return "" // the error comes again, and is reported, when the real job is written
	}
	for _, slot := range planned.Plan.Slots {
		if slot.Node != "" {
			return slot.Node
		}
	}
	return ""
}

// createVolumes creates d.newVolumes. If the cluster refuses, because the token lacks the right or the node is unreachable, the
// services are kept on one machine by the order in which they start, or by constraints.
func (d *command) createVolumes(ctx context.Context, c cli.Client) {
	for _, to := range d.newVolumes {
		made := to.Node != ""
		for _, v := range to.Volumes {
			if made {
				creation := api.VolumeCreation{Name: v.Source, Node: string(to.Node), Driver: v.Driver,
					Options: v.Options, Project: d.plan.Project}
				if v.External { // the project must not own it
					creation.Project = ""
				}
				_, err := c.CreateVolume(ctx, creation)
				made = err == nil
			}
		}
		if !made {
			d.planner().NotCreated(to)
		}
	}
}

// readVolumes returns the volume records of all nodes.
func readVolumes(ctx context.Context, c cli.Client) (records []api.VolumeCopy, err error) {
	list, err := cli.ReadList[api.VolumeCopy](ctx, c, "/v1/volumes", nil)
	for _, item := range list.Items {
		records = append(records, item.Value)
	}
	return records, err
}
