package docker

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"os/exec"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/network"

	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// The network of the tasks has IPv6 if the engine's default network has it. It cannot have a part of that network's prefix,
// since the engine lets no networks overlap. So it has unique local addresses, which the machine translates to its own.

// subnet6 returns the IPv6 prefix of the tasks' network with that name: a /64 of unique local addresses. It is derived from a hash of
// the name, so it looks random, as RFC 4193 asks.
func subnet6(name string) netip.Prefix {
	sum := sha256.Sum256([]byte(name))
	return netip.PrefixFrom(netip.AddrFrom16([16]byte{0xfd, sum[0], sum[1], sum[2], sum[3], sum[4]}), 64)
}

// hasSubnet6 reports whether a network has the IPv6 prefix that orch derives from its name.
func hasSubnet6(n network.Inspect) bool {
	return slices.ContainsFunc(n.IPAM.Config, func(c network.IPAMConfig) bool {
		p, err := netip.ParsePrefix(c.Subnet)
		return err == nil && p == subnet6(n.Name)
	})
}

// differsInIPv6 reports whether IPv6 was turned on or off for the engine's default network, usual, since n was made.
func differsInIPv6(n, usual network.Inspect) bool {
	if usual.EnableIPv6 {
		return !n.EnableIPv6
	}
	return hasSubnet6(n) // other addresses are from the engine's defaults for new networks, and would come back
}

// followIPv6 removes the tasks' network and its gateway if IPv6 was turned on or off for the engine's default network since, because an
// engine cannot change that for an existing network. It then returns the IPv4 subnet of the removed network, for its successor, and
// otherwise the zero Prefix. A network that tasks use stays as it is.
func (d *Driver) followIPv6(ctx context.Context) (subnet netip.Prefix) {
	var n, usual network.Inspect
	err := d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) (err error) {
		usual, err = defaultNetwork(ctx, conn)
		if err == nil {
			n, err = conn.NetworkInspect(ctx, networkName(d.cfg.Cluster, d.cfg.Node), network.InspectOptions{})
		}
		return err
	})
	if err != nil || !d.networkOf(d.cfg.Node, n.Labels) || !differsInIPv6(n, usual) {
		return netip.Prefix{} // makeNetwork meets the same error, or makes the network
	}
	if err := d.removeNetwork(ctx, d.cfg.Node); err != nil {
		d.cfg.Log.WithError(err).Warn("the task network does not match the docker engine's ipv6 setting yet: restart the engine, " +
			"which restarts the tasks; with live-restore, drain this node and restart its agent")
		return netip.Prefix{}
	}
	subnet, _ = subnetOf(n) // without one, the engine chooses
	return subnet
}

// masquerade has the machine translate the IPv6 addresses of the tasks. Engines before Docker 27 do that only with the
// setting ip6tables. Without it they rely on a route or a rule for the prefix of the default network, which does not
// cover this one. The rule is the same as the engine's, and is not added twice.
func (d *Driver) masquerade(ctx context.Context, n network.Inspect) {
	if !hasSubnet6(n) || n.Options[masqueradeOption] == "false" || masqueradeRule(ctx, "-C", n) == nil {
		return
	}
	if err := masqueradeRule(ctx, "-A", n); err != nil {
		d.cfg.Log.WithError(err).Warn(`tasks reach other hosts over IPv6 only if the docker engine translates their addresses: ` +
			`before Docker 27, set "ip6tables" and "experimental" to true in daemon.json`)
	}
}

// unmasquerade deletes the ip6tables rule that translates the IPv6 addresses of a network that was removed.
func unmasquerade(ctx context.Context, n network.Inspect) {
	if hasSubnet6(n) {
		_ = masqueradeRule(ctx, "-D", n) // it fails if the rule was the engine's, which has removed it
	}
}

// masqueradeRule checks (-C), adds (-A) or deletes (-D) the rule that translates the IPv6 addresses of a network.
func masqueradeRule(ctx context.Context, verb string, n network.Inspect) error {
	ctx, cancel := context.WithTimeout(ctx, engine.CallTime)
	defer cancel()
	args := []string{
		"--wait", "-t", "nat", verb, "POSTROUTING", "-s", subnet6(n.Name).String(), "!", "-o", fmt.Sprintf("br-%.12s", n.ID),
		"-j", "MASQUERADE",
	}
	if out, err := exec.CommandContext(ctx, "ip6tables", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("ip6tables %s: %w: %s", strings.Join(args, " "), err, bytes.TrimSpace(out))
	}
	return nil
}
