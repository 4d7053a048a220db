package docker

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
)

const resolvConf = "/etc/resolv.conf"

// attach puts the task into the node's network, with the gateway as its DNS server.
//
// The task gets a resolv.conf of orch. With the engine's own, the engine would answer first, and it knows the
// hostname of each container in the network: one task with the hostname db would hide the service db from all
// others.
func (d *Driver) attach(ctx context.Context, p *plan, dns netip.Addr) error {
	if p.host.NetworkMode.IsContainer() {
		return d.shareResolvConf(ctx, p)
	}
	if !dns.IsValid() || p.host.NetworkMode.IsHost() || p.host.NetworkMode.IsNone() {
		return nil
	}
	p.host.NetworkMode = container.NetworkMode(networkName(p.labels.Cluster, p.labels.Node))
	p.host.DNS = []string{dns.String()}
	if slices.ContainsFunc(p.host.Mounts, func(m mount.Mount) bool { return filepath.Clean(m.Target) == resolvConf }) {
		return nil // the job has its own
	}
	name, options := "resolv."+dns.String(), ":ro,z" // z lets containers read it under SELinux
	if p.mayRoute() {
		name, options = ownResolvConf(p.name), ":z"
	}
	file, err := filepath.Abs(filepath.Join(d.cfg.Gateway, name))
	if err == nil {
		err = d.writeResolvConf(file, dns)
	}
	if err != nil {
		return fmt.Errorf("cannot set the task's DNS server: %w", err)
	}
	p.host.Binds = append(p.host.Binds, file+":"+resolvConf+options)
	return nil
}

// mayRoute reports whether the container may change its network, as VPN clients do. These set their DNS server
// too, so the container gets a file of its own that it can write.
func (p *plan) mayRoute() bool {
	return p.host.Privileged || slices.ContainsFunc(p.host.CapAdd, func(c string) bool {
		c = strings.TrimPrefix(strings.ToUpper(c), "CAP_")
		return c == "NET_ADMIN" || c == "ALL"
	})
}

// ownResolvConf returns the file name of the writable resolv.conf that belongs to one container alone.
func ownResolvConf(container string) string { return "resolv." + strings.TrimPrefix(container, "/") }

// writeResolvConf writes a resolv.conf for tasks that names dns as the server. It has the search domains of this machine, as the
// engine's own resolv.conf has. It replaces the file by a rename, and only if the content differs.
func (d *Driver) writeResolvConf(file string, dns netip.Addr) error {
	ours, _ := os.ReadFile(resolvConf) // without it there are no search domains
	text := resolvConfOf(string(ours), dns)
	if has, err := os.ReadFile(file); err == nil && string(has) == text {
		return nil
	}
	next, err := os.CreateTemp(d.cfg.Gateway, "resolv-") // tasks that run keep the old file
	if err != nil {
		return err
	}
	defer os.Remove(next.Name()) // if it was not renamed
	defer next.Close()
	if _, err := next.WriteString(text); err != nil {
		return err
	}
	if err := next.Chmod(0o644); err != nil { // for all users of the containers
		return err
	}
	return os.Rename(next.Name(), file)
}

// resolvConfOf returns the text of a resolv.conf that names dns as the server and has the search domains of the resolv.conf other. It
// sets ndots:0, as the engine does, so that names are first looked up as they are.
func resolvConfOf(other string, dns netip.Addr) string {
	var text strings.Builder
	text.WriteString("nameserver " + dns.String() + "\noptions ndots:0\n")
	for line := range strings.Lines(other) {
		if f := strings.Fields(line); len(f) > 1 && (f[0] == "search" || f[0] == "domain") {
			text.WriteString(strings.Join(f, " ") + "\n")
		}
	}
	return text.String()
}
