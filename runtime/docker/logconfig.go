package docker

import (
	"context"
	"errors"
	"fmt"
	"strings"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// The owner of an engine chooses in its configuration where the logs of containers go, and how much
// is kept of them. A container gets these settings if it is created with none of its own. Docker's
// own default is json-file without a limit, which fills the disk, so orch sets limits there.
//
// An engine tells nobody which options it was given. But it writes them into each container that it
// creates. So the first container after the start of an engine is created without log settings, and
// created again if it turns out to have no limit.

// createContainer creates p's container, with limits for its log if the engine has none. After an error, made.ID names a container that
// the caller has to remove, or is "".
func (d *Driver) createContainer(ctx context.Context, conn *engine.Conn, p plan) (made container.CreateResponse, err error) {
	sysctls, networks := p.endpointSysctls(conn.ClientVersion())
	create := func(c container.LogConfig) (container.CreateResponse, error) {
		host := *p.host
		host.LogConfig = c
		host.Sysctls = sysctls
		return conn.ContainerCreate(ctx, p.config, &host, networks, nil, p.name)
	}

	if p.host.LogConfig.Type != "" { // the job says it
		return create(p.host.LogConfig)
	}
	if known := d.knownLogConfig(); known != nil {
		return create(*known)
	}
	made, err = create(container.LogConfig{})
	if err != nil {
		return made, err
	}
	in, err := conn.ContainerInspect(ctx, made.ID)
	if err != nil || in.ContainerJSONBase == nil || in.HostConfig == nil {
		return made, err
	}
	limits := missingLimits(in.HostConfig.LogConfig)
	d.learnLogConfig(limits)
	if limits.Type == "" {
		return made, nil
	}
	if err := d.remove(ctx, made.ID, false); err != nil {
		return made, err
	}
	return create(limits)
}

// missingLimits returns the log settings that orch adds if a container would otherwise get the settings c: at most three files of 10 MB.
// The result is empty unless c is json-file without max-size. The other options in c stay in force, since the engine adds them itself.
func missingLimits(c container.LogConfig) container.LogConfig {
	if c.Type != "json-file" || c.Config["max-size"] != "" {
		return container.LogConfig{}
	}
	limits := container.LogConfig{Type: c.Type, Config: map[string]string{"max-size": "10m"}}
	if c.Config["max-file"] == "" {
		limits.Config["max-file"] = "3"
	}
	return limits
}

// knownLogConfig returns the log settings for new containers, or nil if they have to be found out.
func (d *Driver) knownLogConfig() *container.LogConfig {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.logConfig
}

// learnLogConfig stores the log settings for new containers until the event stream ends, as it does
// when the engine restarts, perhaps with another configuration.
func (d *Driver) learnLogConfig(c container.LogConfig) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.eventStreams > 0 {
		d.logConfig = &c
	}
}

// explainUnreadable returns a plain error if err says that the log driver of a container cannot be
// read, and runtime.ErrNotFound if the container has gone since the inspection. Other errors it returns as
// they are.
func explainUnreadable(in container.InspectResponse, err error) error {
	if cerrdefs.IsNotFound(err) || cerrdefs.IsConflict(err) && strings.Contains(err.Error(), "marked for removal") {
		return runtime.ErrNotFound
	}
	if !cerrdefs.IsNotImplemented(err) || in.HostConfig == nil {
		return err
	}
	if in.HostConfig.LogConfig.Type == "none" {
		return errors.New("the docker engine keeps no logs: its log driver is none (to enable logs, " +
			"set log-driver in daemon.json on the node)")
	}
	return fmt.Errorf("the docker engine's log driver %s does not support reading: view the logs at the driver's destination",
		in.HostConfig.LogConfig.Type)
}
