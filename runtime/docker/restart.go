package docker

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"strings"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// A container that has exited is started again as it is, so that it keeps its files, its unnamed volumes, its
// hostname and its log. Some of what it mounts has gone or has changed meanwhile: the files with its secrets,
// its resolv.conf, and perhaps the network.

// exited returns the exited container that a start can reuse: the one with p's name, or else the one with the ID again. It returns nil
// if there is neither. A container with p's name that is being removed, or that has joined another network owner than p asks for, is
// removed first. If the container with p's name has not exited, exited fails with ErrBusy.
func (d *Driver) exited(ctx context.Context, p plan, again string) (*container.InspectResponse, error) {
	in, err := d.inspectRaw(ctx, engine.CallTime, p.name)
	if cerrdefs.IsNotFound(err) && again != "" {
		in, _, err := d.inspect(ctx, again)
		if errors.Is(err, runtime.ErrNotFound) || err == nil && (in.State.Status != container.StateExited || p.usesOtherNetwork(in)) {
			return nil, nil
		}
		return &in, err
	}
	if cerrdefs.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	l, err := readLabels(in.Config.Labels)
	if err != nil || !d.owns(l) || nameOf(l) != p.name || proofOf(p.name, in.Config.Labels, l) == runtime.Copied {
		return nil, fmt.Errorf("the container name %s is in use by a container not managed by orch; remove or rename it", p.name)
	}
	status := in.State.Status
	switch {
	case status == container.StateRemoving, status == container.StateDead, status == container.StateExited && p.usesOtherNetwork(in):
		return nil, d.remove(ctx, in.ID, false)
	case status == container.StateExited:
		return &in, nil
	}
	return nil, runtime.ErrBusy
}

// startAgain starts the exited container that in describes. p is the plan for a new one in its place. After an error
// the container is still there, and does not run unless the engine's answer was lost.
func (d *Driver) startAgain(caller context.Context, p plan, in container.InspectResponse, dns netip.Addr) (runtime.Container, error) {
	ctx := context.WithoutCancel(caller)
	defer d.forget(in.ID)
	if err := d.renewResolvConf(in, dns); err != nil {
		return runtime.Container{}, err
	}
	err := d.engine.Do(ctx, launchTime, func(ctx context.Context, conn *engine.Conn) error {
		d.swept.Do(func() { d.sweepHelpers(ctx, conn) })
		if p.host.ReadonlyRootfs { // then files of other images are mounted as secrets are
			mounts, err := d.mountImages(ctx, conn, &p)
			defer d.removeImageMounts(ctx, mounts)
			if err != nil {
				return err
			}
		}
		secrets, err := d.renewSecrets(ctx, conn, p, in)
		if err != nil {
			return err
		}
		defer d.dropSecrets(ctx, conn, secrets)
		if caller.Err() != nil {
			return caller.Err()
		}
		if err := d.giveFirstLease(p, in.ID); err != nil {
			return err
		}
		err = conn.ContainerStart(ctx, in.ID, container.StartOptions{})
		if cerrdefs.IsNotFound(err) && strings.Contains(err.Error(), "network") {
			if err = reconnect(ctx, conn, in); err == nil {
				err = conn.ContainerStart(ctx, in.ID, container.StartOptions{})
			}
		}
		return err
	})
	if err != nil {
		return runtime.Container{}, plainError(err)
	}
	l, err := readLabels(in.Config.Labels)
	if err != nil {
		return runtime.Container{}, err
	}
	return d.started(ctx, in.ID, l)
}

// reconnect connects an exited container to its network again, after that network was removed and created anew under the same name.
func reconnect(ctx context.Context, conn *engine.Conn, in container.InspectResponse) error {
	name := string(in.HostConfig.NetworkMode)
	if err := conn.NetworkDisconnect(ctx, name, in.ID, true); err != nil {
		return err
	}
	return conn.NetworkConnect(ctx, name, in.ID, nil)
}

// renewResolvConf rewrites the resolv.conf that an exited container mounts, if orch has written that file. The gateway, which is the
// container's DNS server, may have got another address since the last run.
func (d *Driver) renewResolvConf(in container.InspectResponse, dns netip.Addr) error {
	if !dns.IsValid() {
		return nil
	}
	for _, bind := range in.HostConfig.Binds {
		file, rest, _ := strings.Cut(bind, ":")
		if folder, err := filepath.Abs(d.cfg.Gateway); err == nil &&
			strings.HasPrefix(rest, resolvConf+":") && filepath.Dir(file) == folder {
			return d.writeResolvConf(file, dns)
		}
	}
	return nil
}

// kill sends SIGKILL to a restarted container whose start has succeeded only after the caller gave up. It logs a failure.
func (d *Driver) kill(ctx context.Context, id string) {
	defer d.forget(id)
	if err := d.signal(ctx, id, "SIGKILL"); err != nil {
		d.cfg.Log.WithError(err).WithField("container", id).Error("failed to stop a container that started too late")
	}
}
