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

// placeLocal has the services that need something of this machine run only here, and says so. It notes the node of
// this machine, and what that has to allow.
func (d *command) placeLocal(ctx context.Context, c cli.Client) (err error) {
	if !slices.ContainsFunc(d.plan.Services, func(s compose.Service) bool {
		return s.Here() != "" || s.Build != nil || len(s.Trees) > 0 || slices.ContainsFunc(s.Job.Volumes, api.Volume.Named)
	}) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	if d.here, err = c.Node(ctx, "self"); err != nil {
		return fmt.Errorf("cannot find out which node this machine is: %w", err)
	}
	d.remote = !isLocal(d.here)
	if err := d.findVolumes(ctx, c, !d.remote && slices.Contains(d.here.Drivers, "docker")); err != nil {
		return err
	}
	for i := range d.plan.Services {
		s := &d.plan.Services[i]
		if d.remote {
			if err := notHere(s, d.here); err != nil {
				return err
			}
		}
		why := cmp.Or(s.Here(), d.localByNetwork(s))
		if why == "" {
			d.noteAdoption(s)
			continue
		}
		d.plan.MountLive(s)
		d.needs = append(d.needs, s.Job.Access().Needs()...)
		s.Job.Constraints = append(s.Job.Constraints, placement.OnNode(d.here.ID))
		d.say("%s runs only on %s: %s", s.Name, d.here.Name, why)
	}
	return nil
}

// printCopies says of what tasks get copies, so that nobody waits for a change to reach them.
func (d *command) printCopies() {
	var names, lost []string
	for _, s := range d.plan.Services {
		for _, c := range s.Copies {
			names = append(names, c.Name)
			if !c.ReadOnly {
				lost = append(lost, fmt.Sprintf("%s (%s)", c.Name, c.Where))
			}
		}
	}
	if len(names) > 0 {
		d.say("tasks get copies of %s: after a change there, run orch deploy again", strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ", "))
	}
	if len(lost) > 0 {
		d.say("warning: a task loses what it changes in its copy of %s. Write :ro if it changes nothing, or mount the directory to keep the changes", strings.Join(lost, ", "))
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

// notHere returns the error for a service that needs something of this machine when another one answers.
func notHere(s *compose.Service, node api.Node) error {
	switch why := s.Here(); {
	case len(s.Adopts) > 0:
		return api.Errorf(api.Invalid, "%s has to start on this machine, which has %s of its volume %s. But the node that answers, %s, is another machine", s.Name, s.Adopts[0].Directory(), s.Adopts[0].Source, node.Name).
			WithHint("run orch deploy on a node")
	case why != "":
		return api.Errorf(api.Invalid, "%s has to run on this machine, since %s. But the node that answers, %s, is another machine", s.Name, why, node.Name).
			WithHint("run orch deploy on a node, or use named volumes. A directory of the project that all services mount with :ro is sent from here")
	}
	return nil
}

// isLocal reports whether a node is this machine: by its name, since the address that it tells others can
// be that of a router, or by its address, since it can have any name.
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

// prepare makes what the jobs need before they can start: directories, images and secrets.
func (d *command) prepare(ctx context.Context, c cli.Client) error {
	if err := d.adopt(ctx, c); err != nil {
		return err
	}
	inCluster := d.clusterHasBuilds(ctx, c)
	built := map[string]string{} // the images, by their names in the file
	for i := range d.plan.Services {
		s := &d.plan.Services[i]
		for _, dir := range s.Dirs {
			if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
				continue
			}
			if err := os.MkdirAll(dir, 0o755); err != nil {
				return fmt.Errorf("cannot make the directory that %s mounts: %w", s.Name, err)
			}
			d.say("%s did not exist: made an empty directory", dir)
		}
		for _, t := range s.Trees {
			if err := d.distributeTree(ctx, c, t, s.Name); err != nil {
				return fmt.Errorf("cannot hand out %s: %w", t.Source, err)
			}
		}
		if s.Build == nil {
			continue
		}
		image, err := d.image(ctx, s, inCluster)
		if err != nil {
			return fmt.Errorf("cannot build the image of %s: %w", s.Name, err)
		}
		built[s.Job.Image], s.Job.Image = image, image
		if err := d.distributeImage(ctx, c, image, s.Name); err != nil {
			return fmt.Errorf("cannot hand out the image of %s: %w", s.Name, err)
		}
	}
	for i := range d.plan.Services { // one service is built, and others run the same image
		if job := &d.plan.Services[i].Job; built[job.Image] != "" {
			job.Image, job.Pull = built[job.Image], "never"
		}
	}
	if len(d.plan.Values) == 0 {
		return nil
	}
	if err := setValues(ctx, c, d.plan.Values); err != nil {
		return err
	}
	return d.readJobs(ctx, c) // a new value changes the jobs that use it
}

// setValues has the cluster keep the values of secrets and configs.
func setValues(ctx context.Context, c cli.Client, values []compose.Value) error {
	for _, v := range values {
		if v.File != "" {
			if info, err := os.Stat(v.File); err == nil && info.Size() > api.MaxSecretSize {
				return api.Errorf(api.TooLarge, "the value of %s, %s, has %d bytes (at most %d)", v.Name, v.File, info.Size(), api.MaxSecretSize)
			}
			content, err := os.ReadFile(v.File)
			if err != nil {
				return fmt.Errorf("cannot read the value of %s: %w", v.Name, err)
			}
			v.Content = content
		}
		if err := c.SetSecret(ctx, v.Name, v.Content); err != nil {
			return fmt.Errorf("cannot store %s: %w", v.Name, err)
		}
	}
	return nil
}

// docker runs the docker command, and returns what it prints.
func (d *command) docker(ctx context.Context, stdin io.Reader, args ...string) (string, error) {
	return d.dockerWith(ctx, nil, stdin, args...)
}

// dockerWith is like docker, with more variables in the environment of the command.
func (d *command) dockerWith(ctx context.Context, env []string, stdin io.Reader, args ...string) (string, error) {
	var out strings.Builder
	err := d.runDocker(ctx, env, stdin, &out, args...)
	return strings.TrimSpace(out.String()), err
}

// runDocker is like dockerWith, and writes what the command prints to stdout.
func (d *command) runDocker(ctx context.Context, env []string, stdin io.Reader, stdout io.Writer, args ...string) error {
	name, err := exec.LookPath("docker")
	if err != nil {
		return errors.New("there is no docker command on this machine: install it, or run orch deploy on one that has it")
	}
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.Env = stdin, stdout, d.env.Stderr, slices.Concat(d.env.Environ(), env)
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("docker %s: %w", args[0], err)
	}
	return nil
}

// importTree makes an image of what a service mounts, unless there is one of the same content.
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
