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

// A task can join the network namespace of another container. It is then a sidecar, and the other container is its network owner. A
// sidecar has the owner's hostname, /etc/hosts and DNS server too, and the engine refuses to set any of them for it.

// useNetwork makes the planned container join the network namespace of its network owner, if the task is a sidecar. It fails if spec
// names no container for the owner.
func (p *plan) useNetwork(spec runtime.Spec) error {
	switch {
	case spec.Options.NetworkOf() == "":
		return nil
	case spec.Network == "":
		return runtime.ErrNoNetworkOwner
	}
	p.host.NetworkMode = container.NetworkMode("container:" + spec.Network)
	return nil
}

// shareResolvConf gives a sidecar the resolv.conf that its network owner mounts. Otherwise the engine would give the sidecar its own
// version.
func (d *Driver) shareResolvConf(ctx context.Context, p *plan) error {
	in, _, err := d.inspect(ctx, p.host.NetworkMode.ConnectedContainer())
	if errors.Is(err, runtime.ErrNotFound) {
		return runtime.ErrNoNetworkOwner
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

// lostNetworkOwner reports whether spec is that of a sidecar whose network owner does not run, so that the sidecar could not start.
func (d *Driver) lostNetworkOwner(ctx context.Context, spec runtime.Spec) bool {
	if spec.Network == "" || ctx.Err() != nil {
		return false
	}
	_, c, err := d.inspect(ctx, spec.Network)
	return errors.Is(err, runtime.ErrNotFound) || err == nil && c.State != runtime.Running
}

// usesOtherNetwork reports whether the exited container in and the plan differ in whose network namespace they join. The engine cannot
// change that for an existing container, so it cannot be reused then.
func (p *plan) usesOtherNetwork(in container.InspectResponse) bool {
	was, is := in.HostConfig.NetworkMode, p.host.NetworkMode
	return was != is && (was.IsContainer() || is.IsContainer())
}

// netns returns the identity of a running container's network namespace, such as "net:[4026532281]", or "" if this node cannot see it.
func (d *Driver) netns(c runtime.Container) string {
	if conn := d.engine.Current(); c.PID == 0 || conn == nil || !conn.OnThisMachine {
		return ""
	}
	name, _ := os.Readlink(fmt.Sprintf("/proc/%d/ns/net", c.PID)) // only root may read that of any process
	return name
}

// networkOwnerIn returns the index in all of the container whose network namespace all[i] has joined, or i if there is no such
// container.
func networkOwnerIn(all []container.Summary, i int) int {
	id := container.NetworkMode(all[i].HostConfig.NetworkMode).ConnectedContainer()
	if at := slices.IndexFunc(all, func(s container.Summary) bool { return s.ID == id }); at >= 0 {
		return at
	}
	return i
}
