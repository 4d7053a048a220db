package docker

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/docker/docker/api/types/system"

	"github.com/exitae337/orchestergo/runtime/util/hostlimits"
)

// This file finds the resources of the engine's containers. They are not children of the agent, so the agent's own limits do not count.

// Limits returns the CPUs and the memory that all containers of the engine can use together. It is zero until Check has succeeded.
func (d *Driver) Limits(ctx context.Context) hostlimits.Limits {
	conn := d.engine.Current()
	if conn == nil {
		return hostlimits.Limits{}
	}

	// The engine knows the size of its host, which may be a virtual machine, but it ignores the limits of cgroups.
	reported := hostlimits.Limits{MilliCPUs: 1000 * int64(conn.System.NCPU), Memory: conn.System.MemTotal}
	if !conn.OnThisMachine {
		return reported
	}

	// An agent in a container of that engine sees only its own cgroup.
	host := hostlimits.This()
	pid, uid, err := socketOwner(ctx, d.engine.Socket())
	if err != nil || !host.SeesCgroupOf(pid) {
		return reported
	}

	if conn.Rootless {
		return reported.Within(host.OfCgroup(fmt.Sprintf("/user.slice/user-%[1]d.slice/user@%[1]d.service/user.slice", uid)))
	}
	return reported.Within(host.OfCgroup(cgroupParent(host.Root, conn.System)))
}

// cgroupParent returns the path of the cgroup below which an engine that runs as root creates those of its containers.
func cgroupParent(root fs.FS, info system.Info) string {
	var config struct {
		Parent string `json:"cgroup-parent"`
	}
	if text, err := fs.ReadFile(root, strings.TrimPrefix(engineConfig, "/")); err == nil {
		_ = json.Unmarshal(text, &config) // the engine does not start with a malformed file
	}
	if info.CgroupDriver != "systemd" {
		return cmp.Or(config.Parent, "/docker")
	}

	// systemd nests slices by their names: a-b.slice is in a.slice.
	slice := cmp.Or(config.Parent, "system.slice")
	parent := "/"
	for i, letter := range slice {
		if letter == '-' {
			parent = path.Join(parent, slice[:i]+".slice")
		}
	}
	return path.Join(parent, slice)
}
