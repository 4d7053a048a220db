package docker

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"

	"github.com/exitae337/orchestergo/api"
)

// permit fails if the owner of this node does not allow the rights that a asks for. The node's bid has checked the host paths as they
// are written. permit checks them again after following symbolic links, since a link may lead to the engine's socket. A user who could
// change the links between this check and the start controls the node anyway.
func (d *Driver) permit(a api.Access) error {
	a.Volumes = slices.Clone(a.Volumes)
	for i, v := range a.Volumes {
		if v.OfNode() {
			a.Volumes[i].Source = resolveLinks(v.Source)
		}
	}
	var sockets []string
	if path, ok := strings.CutPrefix(d.engine.Host(), "unix://"); ok {
		sockets = []string{path, resolveLinks(path)}
	}
	if lacks := api.Lacks(a.Needs(sockets...), d.cfg.Allow); lacks != "" {
		return errors.New("this node " + lacks)
	}
	return nil
}

// resolveLinks follows the links in path. It returns path itself if that fails.
func resolveLinks(path string) string {
	if to, err := filepath.EvalSymlinks(path); err == nil {
		return to
	}
	return path
}

// confine gives the planned container the privileges, mounts, devices and host namespaces in a, and no others. Unless netRaw is true or
// the container is privileged, it drops the capability NET_RAW.
func (p *plan) confine(a api.Access, netRaw bool) {
	p.host.Privileged = a.Privileged // as with docker run: all capabilities and devices, and set-user-ID programs work
	if !a.Privileged && !netRaw {
		p.host.CapDrop = []string{"NET_RAW"}
	}
	p.host.CapAdd = a.CapAdd
	for _, v := range a.Volumes { // unlike docker run -v, this does not create a missing directory
		kind := mount.TypeBind
		switch {
		case v.OfCopy(): // mountCopyViews mounts it later
			continue
		case v.OfImage():
			p.imageMounts = append(p.imageMounts, v)
			continue
		case v.Named():
			kind = mount.TypeVolume
		}
		p.host.Mounts = append(p.host.Mounts, mount.Mount{Type: kind, Source: v.Source, Target: v.Target, ReadOnly: v.ReadOnly})
	}
	for _, dev := range a.Devices {
		p.host.Devices = append(p.host.Devices, container.DeviceMapping{
			PathOnHost: dev.Source, PathInContainer: dev.Target, CgroupPermissions: dev.Permissions,
		})
	}
	for _, name := range a.HostNamespaces {
		switch name {
		case "ipc":
			p.host.IpcMode = "host"
		case "network":
			p.host.NetworkMode = "host"
		case "pid":
			p.host.PidMode = "host"
		}
	}
}

// keepEmpty stops the engine from filling the named volumes with what the image has at their targets.
func (p *plan) keepEmpty(volumes []string) {
	for i, m := range p.host.Mounts {
		if m.Type == mount.TypeVolume && slices.Contains(volumes, m.Source) {
			p.host.Mounts[i].VolumeOptions = &mount.VolumeOptions{NoCopy: true}
		}
	}
}
