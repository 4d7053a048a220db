// Package systemdtest gives tests machines that are like newly rented servers: systemd is process 1, sshd and a Docker engine
// run, and orch is not installed. They share a network with a laptop, and reach nothing else.
//
//	n := systemdtest.New(t)
//	first := n.Boot(t, "first", "second")[0]
//	n.Laptop.Copy(t, program, "/usr/local/bin/orch")
//	n.Laptop.Must(t, "ssh root@first docker ps && ssh admin@second sudo -n true")
//	first.Await(t, "systemctl is-active docker", `^active`)
//
// Root on each machine and on the laptop can log in to all machines by their names: as root, as admin, who may use sudo, and as
// guest, who may not. The keys are made for the test.
//
// A machine is a set of namespaces and a cgroup. It has the programs of the host, through overlays on /usr and /etc, and all that
// it writes goes to memory. It has no disks, cannot set the clock or load modules, and can change only those settings of the
// kernel that belong to its network. This guards the host against accidents, not against an attack. A machine ends with the test,
// or at the latest with the test program, however that ends.
//
// The engines are of [dockertest.DefaultFlavor]. The machines have only cgroup v2. On a host whose controllers belong to v1,
// their engines ignore limits of memory and CPU. For those, and for power cuts, [BootVM] gives a test a machine with its own kernel.
package systemdtest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// A Network connects a laptop and machines. Its addresses are in 10.77.0.0/24.
type Network struct {
	// Laptop has the programs of the other machines, but runs neither systemd, nor sshd, nor an engine.
	Laptop *Machine

	sw       *lab.Switch
	docker   dockertest.Installation
	machines []*Machine // the laptop is the first
	added    int        // how many machines there have been
	keys     string     // a tar archive of the SSH keys
}

// makeKeys makes the key of the users and that of the hosts, and prints them as an archive.
const makeKeys = `set -e
mkdir -m 700 /root/.ssh
ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/host_key
cp /root/.ssh/id_ed25519.pub /etc/ssh/authorized_keys
echo "* $(cat /etc/ssh/host_key.pub)" >/etc/ssh/ssh_known_hosts
tar -c -C / root/.ssh etc/ssh`

// New returns a network that has only the laptop, and ends with the test. It needs Linux, root, systemd, sshd, sudo, dockerd,
// fish and tcsh. Without them the test is skipped, or fails if the variable CI is true.
func New(t testing.TB) *Network {
	t.Helper()
	testkit.Integration(t)
	docker, err := dockertest.Find(dockertest.DefaultFlavor())
	if err := errors.Join(checkHost(), err); err != nil {
		if os.Getenv("CI") == "true" {
			t.Fatalf("no machines with systemd, and CI must have them: %v", err)
		}
		t.Skipf("no machines with systemd: %v", err)
	}

	sw, err := lab.NewSwitch()
	testkit.Must(t, err)
	t.Cleanup(func() { testkit.Must(t, sw.Close()) })
	n := &Network{sw: sw, docker: docker}
	n.Laptop = n.add(t, "laptop", "sh", "-c", "sleep infinity & wait") // a shell that waits collects the exit codes of orphans
	keys, err := n.Laptop.Command(t.Context(), makeKeys).Output()
	testkit.Must(t, err)
	n.keys = string(keys)
	return n
}

// Boot adds machines with these host names, which end with t. It returns when their sshd and engines answer.
// It must not be called by several goroutines at once.
func (n *Network) Boot(t testing.TB, names ...string) []*Machine {
	t.Helper()
	var machines []*Machine
	for _, name := range names {
		m := n.add(t, name, systemd, "--unit=multi-user.target")
		m.mustQuietly(t, "tar -x -C /", n.keys)
		m.mustQuietly(t, "until systemctl start --no-block ssh docker 2>/dev/null; do sleep 0.05; done", "")
		t.Cleanup(func() {
			if t.Failed() {
				m.Run(t, "journalctl --no-pager --lines 80")
			}
		})
		machines = append(machines, m)
	}
	for _, m := range machines {
		m.mustQuietly(t, "systemctl start docker && until ss -Hltn 'sport = 22' | grep -q .; do sleep 0.05; done", "")
	}
	return machines
}

// add starts a machine with that command as process 1, connects it, and tells all machines each other's names.
func (n *Network) add(t testing.TB, name string, init ...string) *Machine {
	t.Helper()
	n.added++
	m := start(t, name, n.docker, init)
	m.Addr = fmt.Sprintf("10.77.0.%d", n.added)
	testkit.Must(t, n.sw.Connect(t.Context(), m.pid, fmt.Sprint("port", n.added), "eth0", m.Addr+"/24"))
	m.mustQuietly(t, "ip route add default dev eth0", "")
	testkit.Must(t, n.sw.AddStandbyRouter(t.Context(), m.pid))

	n.machines = append(n.machines, m)
	t.Cleanup(func() { n.machines = slices.DeleteFunc(n.machines, func(o *Machine) bool { return o == m }) })
	var hosts strings.Builder
	hosts.WriteString("127.0.0.1 localhost\n")
	for _, o := range n.machines {
		hosts.WriteString(o.Addr + " " + o.Name + "\n")
	}
	for _, o := range n.machines {
		o.Write(t, "/etc/hosts", hosts.String())
	}
	return m
}

const systemd = "/usr/lib/systemd/systemd"

// checkHost returns why the host cannot run machines, or nil if it can.
func checkHost() error {
	if runtime.GOOS != "linux" || os.Geteuid() != 0 {
		return errors.New("it takes root on linux")
	}
	programs := []string{systemd, "dbus-daemon", "sshd", "ssh", "sudo", "ip", "unshare", "setpriv", "fish", "tcsh"}
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			return err
		}
	}
	if cgroupRoot() == "" {
		return errors.New("no cgroup v2 is mounted")
	}
	if out, err := exec.Command("unshare", "--net", "--mount", "--pid", "--cgroup", "--fork", "true").CombinedOutput(); err != nil {
		return fmt.Errorf("no namespaces: %w %s", err, strings.TrimSpace(string(out)))
	}
	return nil
}

// cgroupRoot returns where the host has mounted cgroup v2, or "".
func cgroupRoot() string {
	for _, dir := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
		if _, err := os.Stat(dir + "/cgroup.controllers"); err == nil {
			return dir
		}
	}
	return ""
}
