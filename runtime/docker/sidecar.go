package docker

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/runtime"
)

// A task can use the network of another container, its lender. It then has the lender's host name, /etc/hosts and DNS
// server too, and the engine refuses to set any of them for it.

// useNetwork has the task use the network of its lender, if it has one.
func (p *plan) useNetwork(spec runtime.Spec) error {
	switch {
	case spec.Options.NetworkOf() == "":
		return nil
	case spec.Network == "":
		return runtime.ErrNoLender
	}
	p.host.NetworkMode = container.NetworkMode("container:" + spec.Network)
	return nil
}

// shareResolvConf mounts the resolv.conf that the lender mounts: the engine would give the task its own version.
func (d *Driver) shareResolvConf(ctx context.Context, p *plan) error {
	in, _, err := d.inspect(ctx, p.host.NetworkMode.ConnectedContainer())
	if errors.Is(err, runtime.ErrNotFound) {
		return runtime.ErrNoLender
	}
	if err != nil || in.HostConfig == nil {
		return err
	}
	for _, bind := range in.HostConfig.Binds {
		if strings.Contains(bind, ":"+resolvConf+":") && !p.mounts(resolvConf) {
			p.host.Binds = append(p.host.Binds, bind)
		}
	}
	return nil
}

// lostNetworkOwner reports whether the lender of a task does not run, so that the task could not start.
func (d *Driver) lostNetworkOwner(ctx context.Context, spec runtime.Spec) bool {
	if spec.Network == "" || ctx.Err() != nil {
		return false
	}
	_, c, err := d.inspect(ctx, spec.Network)
	return errors.Is(err, runtime.ErrNotFound) || err == nil && c.State != runtime.Running
}

// usesOtherNetwork reports whether an exited container has used the network of another container than p is to use. That
// cannot be changed.
func (p *plan) usesOtherNetwork(in container.InspectResponse) bool {
	was, is := in.HostConfig.NetworkMode, p.host.NetworkMode
	return was != is && (was.IsContainer() || is.IsContainer())
}

// netns names the network of a container that runs, or returns "" if this node cannot see it.
func (d *Driver) netns(c runtime.Container) string {
	if conn := d.engine.Current(); c.PID == 0 || conn == nil || !conn.OnThisMachine {
		return ""
	}
	name, _ := os.Readlink(fmt.Sprintf("/proc/%d/ns/net", c.PID)) // only root may read that of any process
	return name
}

// networkOwnerIn returns the index of the container whose network the one at i uses, or i if that has its own.
func networkOwnerIn(all []container.Summary, i int) int {
	id := container.NetworkMode(all[i].HostConfig.NetworkMode).ConnectedContainer()
	if at := slices.IndexFunc(all, func(s container.Summary) bool { return s.ID == id }); at >= 0 {
		return at
	}
	return i
}
