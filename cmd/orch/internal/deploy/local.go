package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy/placement"
)

// placeLocal constrains to the host of the project the services that mount one of its paths, or share a network namespace with one that
// does, and tells the user. It records in d.needs what the node has to allow for them. It fails for such a service if no host is named,
// and this machine is not a node.
func (d *command) placeLocal(ctx context.Context, c cli.Client) error {
	if len(d.plan.Builds())+len(d.prebuilt) == 0 && !d.hasNodeDir() && !slices.ContainsFunc(d.plan.Services, func(s compose.Service) bool {
		return s.Here() != "" || len(s.Trees) > 0 || slices.ContainsFunc(s.Job.Volumes, api.Volume.Named)
	}) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	if err := d.findSelf(ctx, c); err != nil {
		return err
	}
	d.keepNodeDir()
	ownEngine := !d.remote && slices.Contains(d.self.Drivers, "docker")
	if err := d.findVolumes(ctx, c, ownEngine && d.isHost(d.self)); err != nil {
		return err
	}
	if err := d.findHost(ctx, c); err != nil {
		return err
	}
	for i := range d.plan.Services {
		s := &d.plan.Services[i]
		if d.remote && !d.hasNodeDir() && needsHost(*s) {
			return d.notHere(ctx, c, s)
		}
		d.labelNodeDir(s)
		why := cmp.Or(s.Here(), d.localByNetwork(s))
		if why == "" {
			d.noteAdoption(s)
			continue
		}
		if !d.hasNodeDir() {
			d.plan.MountLive(s)
		}
		d.needs = append(d.needs, s.Job.Access().Needs()...)
		s.Job.Constraints = append(s.Job.Constraints, placement.OnNode(d.host.ID))
		if err := d.sayWhere(ctx, c, s, why); err != nil {
			return err
		}
	}
	return nil
}

// findSelf sets d.self and d.remote.
func (d *command) findSelf(ctx context.Context, c cli.Client) error {
	self, err := c.Node(ctx, "self")
	if err != nil {
		return fmt.Errorf("cannot find out which node this machine is: %w", err)
	}
	d.self = self
	d.remote = cli.OverSSH(c) || !isLocal(self)
	return nil
}

// sayWhere tells the user on which node s runs, which is constrained to the host of the project for that reason. It fails if a node
// directory names another node than the one to which its data tie the stored job.
func (d *command) sayWhere(ctx context.Context, c cli.Client, s *compose.Service, why string) error {
	home, name, err := d.dataHome(ctx, c, s)
	elsewhere := home != "" && home != d.host.ID
	_, exists := d.jobs[s.Job.Name]
	switch {
	case err != nil:
		return fmt.Errorf("cannot find out which node has the data of %s: %w", s.Name, err)
	case elsewhere && d.hasNodeDir() && !exists:
		d.say("warning: %s starts on %s, not on %s, since it has had its data there: %s. Name %[2]s in later deploys, "+
			"or take it to %[3]s as orch move --help says", s.Name, name, d.host.Name, why)
	case elsewhere && d.hasNodeDir():
		return api.Errorf(api.VolumeDiffers, "cannot deploy %s: %s has its data on %s, not on %s. Nothing was changed",
			d.plan.Project, s.Name, name, d.host.Name).
			WithHint("to go on with those: --node-directory %s:%s. "+
				"To use what %s has: orch stop %s && orch move %[4]s.0 %[3]s, and deploy again",
				name, d.plan.NodeDir.Dir, d.host.Name, s.Job.Name)
	case elsewhere:
		d.say("%s has its data on %s, not on this machine: %s", s.Name, name, why)
	case d.isNews(*s, d.host.ID):
		d.say("%s runs only on %s: %s", s.Name, d.host.Name, why)
	}
	return nil
}

// isNews reports whether the user is to be told that s runs only on that node: once, and in each dry run.
func (d *command) isNews(s compose.Service, node api.NodeID) bool {
	return d.dryRun || !slices.Contains(d.storedService(s).Constraints, placement.OnNode(node))
}

// dataHome returns the node that has the directories which s shares with its stored or removed job, or "". A task that was moved with its
// directory stays there, whatever its constraints say.
func (d *command) dataHome(ctx context.Context, c cli.Client, s *compose.Service) (home api.NodeID, name string, err error) {
	kept := func(v api.Volume) bool { return slices.Contains(s.Job.Data(), pathOf(v)) }
	old, exists := d.jobs[s.Job.Name]
	if !exists {
		home, name = formerHome(ctx, c, s.Job)
		return home, name, nil
	}
	if old.Type == api.GlobalJob || !slices.ContainsFunc(old.Volumes, kept) {
		return "", "", nil
	}
	t, err := c.Task(ctx, api.TaskID{Job: old.Name}.Slot())
	if err != nil && api.CodeOf(err) != api.TaskNotFound {
		return "", "", err
	}
	if t.Home == "" || t.Node == t.Home {
		return t.Home, t.NodeName, nil
	}
	n, _ := c.Node(ctx, string(t.Home)) // the id will do for one that is gone
	return t.Home, cmp.Or(n.Name, t.Home.Short()), nil
}

// formerHome returns the node to which the directories of a removed job of its name still tie the new job, or "".
func formerHome(ctx context.Context, c cli.Client, job api.Job) (home api.NodeID, name string) {
	if job.Type == api.GlobalJob || len(job.Data()) == 0 {
		return "", ""
	}
	job.Secrets, job.Ports, job.Domains = nil, nil, nil // the deploy may have yet to make them, or to take them from another job
	planned, err := c.Plan(ctx, job, true, api.WriteOptions{KeepDigest: true})
	isKept := func(d api.PlanData) bool { return d.Effect == api.DataKept && slices.Contains(job.Data(), d.Source) }
	if err != nil || len(planned.Plan.Slots) == 0 || !slices.ContainsFunc(planned.Plan.Data, isKept) { // a later check reports the error
		return "", ""
	}
	return planned.Plan.Slots[0].Node, planned.Plan.Slots[0].NodeName
}

// printCopies names the files and directories that tasks get a copy of instead of a live mount, so that nobody expects a local
// change to reach the tasks. Except in a dry run, it leaves out those that the stored jobs have copies of already.
func (d *command) printCopies() {
	var names, lost []string
	for _, s := range d.plan.Services {
		for _, c := range s.Copies {
			if !d.dryRun && c.IsIn(d.storedService(s)) {
				continue
			}
			names = append(names, c.Name)
			if !c.ReadOnly {
				lost = append(lost, fmt.Sprintf("%s (%s)", c.Name, c.Where))
			}
		}
	}
	if len(names) > 0 {
		d.say("tasks get copies of %s: after a change there, run orch deploy again",
			strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ", "))
	}
	if len(lost) > 0 {
		d.say("warning: a task loses what it changes in its copy of %s. Write :ro if it changes nothing, or mount the directory to keep the changes",
			strings.Join(lost, ", "))
	}
}

// checkPlatforms warns of services that no machine can run because of their platform.
func (d *command) checkPlatforms(ctx context.Context, c cli.Client) error {
	if !slices.ContainsFunc(d.plan.Services, func(s compose.Service) bool { return s.Platform != "" }) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return fmt.Errorf("cannot find out which platforms the machines have: %w", err)
	}
	for _, s := range d.plan.Services {
		fits := func(n api.Node) bool {
			return !slices.ContainsFunc(s.Job.Constraints, func(c string) bool {
				return strings.HasPrefix(c, "node.platform.") && c != "node.platform.os=="+n.OS && c != "node.platform.arch=="+n.Arch
			})
		}
		if s.Platform != "" && !slices.ContainsFunc(nodes, fits) {
			d.say("warning: no machine is %s, so %s cannot run. If its image exists for other platforms too, leave platform out of the file", s.Platform, s.Name)
		}
	}
	return nil
}

// isLocal reports whether node runs on this machine: it has this machine's host name, or one of its addresses. Neither test is
// enough alone, since a node can have any name, and can advertise the address of a router.
func isLocal(node api.Node) bool {
	if name, err := os.Hostname(); err == nil && name == node.Name {
		return true
	}
	host, _, err := net.SplitHostPort(node.Address)
	ip := net.ParseIP(host)
	if err != nil || ip == nil {
		return false
	}
	own, _ := net.InterfaceAddrs() // without them, only loopback is known
	return ip.IsLoopback() || slices.ContainsFunc(own, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && n.IP.Equal(ip)
	})
}

// prepare creates what the jobs need before they can start: missing directories, adopted volumes, images and secrets.
func (d *command) prepare(ctx context.Context, c cli.Client) error {
	if err := d.makeDirs(ctx, c); err != nil {
		return err
	}
	if err := d.adopt(ctx, c); err != nil {
		return err
	}
	for i := range d.plan.Services {
		s := &d.plan.Services[i]
		for _, t := range s.Trees {
			if err := d.distributeTree(ctx, c, t, s.Name); err != nil {
				return fmt.Errorf("cannot hand out %s: %w", t.Source, err)
			}
		}
	}
	if err := d.prepareImages(ctx, c); err != nil {
		return err
	}
	d.noteFewerTasks()
	return d.sendValues(ctx, c)
}

// noteFewerTasks names the services that have more tasks than the files give them, as after orch scale.
func (d *command) noteFewerTasks() {
	for _, s := range d.plan.Services {
		_, asked := d.scales[s.Name]
		if old := d.jobs[s.Job.Name]; s.Job.Type == api.ServiceJob && old.Replicas > s.Job.Replicas && !asked {
			d.say("%s is scaled from %d down to %d, as in the file: deploy.replicas: %[2]d there keeps its tasks",
				s.Job.Name, old.Replicas, s.Job.Replicas)
		}
	}
}

// docker runs the docker command with args, and returns its stdout without surrounding white space.
func (d *command) docker(ctx context.Context, stdin io.Reader, args ...string) (string, error) {
	return d.dockerWith(ctx, nil, stdin, args...)
}

// dockerWith is like docker, and adds env to the environment of the command.
func (d *command) dockerWith(ctx context.Context, env []string, stdin io.Reader, args ...string) (string, error) {
	var out strings.Builder
	err := d.dockerTo(ctx, env, stdin, &out, args...)
	return strings.TrimSpace(out.String()), err
}

// dockerTo runs the docker command with env added to its environment, and writes its output to stdout.
func (d *command) dockerTo(ctx context.Context, env []string, stdin io.Reader, stdout io.Writer, args ...string) error {
	name, err := exec.LookPath("docker")
	if err != nil {
		return errors.New("there is no docker command on this machine: install it, or run orch deploy on one that has it")
	}
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stdin = stdin
	cmd.Stdout = stdout
	cmd.Stderr = d.env.RawStderr()
	cmd.Env = slices.Concat(d.env.Environ(), env)
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("docker %s: %w", args[0], err)
	}
	return nil
}

// importTree imports a directory that a service mounts read-only as an image into the local Docker engine, unless the engine has an
// image of the same content already.
func (d *command) importTree(ctx context.Context, t compose.Tree) error {
	if known, err := d.docker(ctx, nil, "images", "--quiet", t.Image); known != "" || err != nil {
		return err
	}
	r, w := io.Pipe()
	defer r.Close()
	go func() { w.CloseWithError(t.Archive(w)) }()
	_, err := d.docker(ctx, r, "import", "--change", "LABEL "+api.LabelFiles+"=1", "-", t.Image)
	return err
}
