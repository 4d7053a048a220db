package systemd_test

import (
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
	"github.com/exitae337/orchestergo/scenarios/tests/systemd/systemdtest"
)

// TestInstallBehindNAT adds a server, and a machine in another home, to a cluster at home. Firewalls stand in for the routers: nobody can
// open a connection to the agents of the two homes.
func TestInstallBehindNAT(t *testing.T) {
	rig.ParallelLong(t)
	program, err := rig.OrchBinary()
	must(t, err)
	n := systemdtest.New(t)
	machines := n.Boot(t, "home", "cottage", "server")
	n.Laptop.Copy(t, program, "/usr/local/bin/orch")
	for _, m := range machines[:2] {
		m.Must(t, "for p in tcp udp; do iptables -A INPUT -i eth0 -p $p --dport 7071:7072 -m conntrack --ctstate NEW -j DROP; done")
	}
	machines[2].Must(t, "ip address add 203.0.113.7/32 dev eth0 && mkdir -p /etc/orch && echo ORCH_ADVERTISE=203.0.113.7 >/etc/orch/env")

	exitsWith(t, n.Laptop, "orch install root@home", 0, "the cluster has 1 node")
	exitsWith(t, n.Laptop, "orch install root@home root@cottage", 4, "For hosts behind NAT, also list a server", "nothing was changed")
	exitsWith(t, n.Laptop, "orch install root@home root@cottage root@server", 0, "the cluster has 3 nodes")
	machines[0].Await(t, "orch nodes --format '{{.Name}}:{{.Status}}:{{.Via}}'", `^cottage:ready:server\nhome:ready:\nserver:ready:\n$`)
}
