package nodes_test

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// fails runs a command line on the host that has to end with that exit code and print the text.
func (h *host) fails(line string, code int, text string) {
	h.t.Helper()
	out, err := h.types(line)
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != code || !strings.Contains(out, text) {
		h.t.Errorf("%s$ %s: got %v, want exit code %d and %q", h.name, line, err, code, text)
	}
}

// TestRootNeedsNoTokenOnItsMachine has the API on the network. Commands of root find the agent, also without knowing its data
// directory, and while another user listens at the default address. That user cannot use the API.
func TestRootNeedsNoTokenOnItsMachine(t *testing.T) {
	rig.Parallel(t)
	for _, address := range []string{"10.0.0.5:7070", "0.0.0.0:7070", "10.0.0.5:8080"} {
		t.Run(address, func(t *testing.T) {
			h := newHost(t, "h1")
			h.plug(rig.NewNetwork(t), "eth0", "10.0.0.5/24")
			// All can enter the data directory, so that only the mode of the socket protects it.
			h.must(`program=$(readlink -f "$(command -v orch)") && mount -t tmpfs -o mode=755 none /mnt && cp "$program" /mnt && mkdir -m 755 /mnt/data && mkdir -m 777 /mnt/other`)
			h.runs("orch start --data-dir /mnt/data --advertise eth0 --api "+address, "")
			h.env = append(h.env, "ORCH_DATA_DIR=")
			allList(t, []*host{h}, "h1 10.0.0.5:7071")
			h.must("orch run --name web --driver process -- sleep 100000 && ORCH_DATA_DIR=/mnt/data orch exec web true")

			const other = "setpriv --reuid 65534 --regid 65534 --clear-groups /mnt/orch "
			h.fails(other+"ps --api unix:///mnt/data/orch-api.sock", 7, "permission denied")
			h.fails(other+"ps --api http://"+strings.Replace(address, "0.0.0.0", "127.0.0.1", 1), 8, "the API token is missing")
			if address != "0.0.0.0:7070" {
				h.must(other +
					"start --name other --data-dir /mnt/other/data --bind 127.0.0.1 --gossip-port 7171 --peer-port 7172 >/dev/null 2>&1 &")
				rig.Eventually(t.Context(), t, "the other user has the default address", rig.Patience, func(context.Context) error {
					_, err := h.types(other + "node inspect other")
					return err
				})
			}
			h.must("orch token rotate --yes --revoke none")
			allList(t, []*host{h}, "h1 10.0.0.5:7071")
		})
	}
}

// TestAllGetNewAddresses gives all machines new addresses while they are off. They find each other with orch join, which needs
// no token, wherever the API is.
func TestAllGetNewAddresses(t *testing.T) {
	rig.Parallel(t)
	lan := rig.NewNetwork(t)
	var hosts []*host
	for i, name := range []string{"h1", "h2", "h3"} {
		h := newHost(t, name)
		h.plug(lan, "eth0", fmt.Sprintf("10.0.0.%d/24", i+1))
		h.must("ip route add default dev eth0")
		hosts = append(hosts, h)
	}
	hosts[0].runs("orch start", "")
	allList(t, hosts[:1], "h1 10.0.0.1:7071")
	for _, h := range hosts[1:] {
		h.runs("orch start --join 10.0.0.1 --token-file -", hosts[0].must("orch token"))
	}
	allList(t, hosts, "h1 10.0.0.1:7071", "h2 10.0.0.2:7071", "h3 10.0.0.3:7071")

	for _, h := range hosts {
		h.must("kill $(pidof orch)")
		must(t, h.agent.Wait())
	}
	for i, h := range hosts {
		h.must(fmt.Sprintf("ip addr flush dev eth0 && ip addr add 10.7.0.%d/24 dev eth0 && ip route replace default dev eth0", i+1))
		h.runs([]string{"orch start", "orch start", "orch start --api 10.7.0.3:7070"}[i], "")
	}
	for _, h := range hosts {
		rig.Eventually(t.Context(), t, h.name+" is alone", rig.Patience, func(context.Context) error {
			out, err := h.types("orch nodes --filter status=ready")
			return errors.Join(err, rig.Lines(out, 1, "10.7.0."), rig.Lines(out, 1, "cannot reach any other node"))
		})
	}
	hosts[1].fails("orch join 10.7.0.1:7171", 1, "cannot reach 10.7.0.1:7171")
	for _, h := range hosts[1:] {
		if got, want := h.must("orch join 10.7.0.1"), "already a member (3 nodes)\n"; got != want {
			t.Errorf("%s: got %q, want %q", h.name, got, want)
		}
	}
	allList(t, hosts, "h1 10.7.0.1:7071", "h2 10.7.0.2:7071", "h3 10.7.0.3:7071")
}

// TestStartBehindNAT has a machine behind a router start with --join. It joins. Once the router forwards its ports, it is
// dialled like any other.
func TestStartBehindNAT(t *testing.T) {
	rig.Parallel(t)
	public, private := rig.NewNetwork(t), rig.NewNetwork(t)
	vps, router, home := newHost(t, "vps"), newHost(t, "router"), newHost(t, "home")
	vps.plug(public, "eth0", "203.0.113.1/24")
	router.plug(public, "eth0", "203.0.113.2/24")
	router.plug(private, "eth1", "192.168.1.1/24")
	home.plug(private, "eth0", "192.168.1.9/24")
	vps.must("ip route add default dev eth0")
	home.must("ip route add default via 192.168.1.1")
	router.must("echo 1 >/proc/sys/net/ipv4/ip_forward && iptables -t nat -A POSTROUTING -o eth0 -j MASQUERADE")
	vps.runs("orch start", "")
	allList(t, []*host{vps}, "vps 203.0.113.1:7071")
	home.env = append(home.env, "ORCH_TOKEN="+strings.TrimSpace(vps.must("orch token")))

	home.runs("orch start --join 203.0.113.1", "")
	allList(t, []*host{vps, home}, "home 192.168.1.9:7071", "vps 203.0.113.1:7071")
	awaitRoute := func(want string) {
		t.Helper()
		rig.Eventually(t.Context(), t, "the server knows how it reaches home", rig.Patience, func(context.Context) error {
			out, err := vps.types("orch nodes --format '{{.Name}}:{{.Status}}:{{.Undialable}}'")
			if err == nil && out != want+"\nvps:ready:false\n" {
				err = errors.New(out)
			}
			return err
		})
	}
	awaitRoute("home:ready:true")

	home.must("kill $(pidof orch)")
	must(t, home.agent.Wait())
	for _, protocol := range []string{"tcp", "udp"} {
		router.must("iptables -t nat -A PREROUTING -i eth0 -p " + protocol + " --dport 7071:7072 -j DNAT --to-destination 192.168.1.9")
	}
	home.runs("orch start --join 203.0.113.1 --advertise 203.0.113.2", "")
	allList(t, []*host{vps, home}, "home 203.0.113.2:7071", "vps 203.0.113.1:7071")
	awaitRoute("home:ready:false")
}
