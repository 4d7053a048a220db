package systemd_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
	"github.com/exitae337/orchestergo/scenarios/tests/systemd/systemdtest"
)

// limitSSH makes m refuse the sixth connection to sshd in 30 seconds, as ufw limit does. The first rule only counts.
func limitSSH(t *testing.T, m *systemdtest.Machine) {
	t.Helper()
	const rule = "iptables -A INPUT -p tcp --dport 22 --syn -m recent "
	m.Must(t, rule+"--set && "+rule+"--update --seconds 30 --hitcount 6 -j REJECT")
}

// connectsOnce calls do while the machines limit ssh, and fails unless it has opened one connection to each.
func connectsOnce(t *testing.T, do func(), machines ...*systemdtest.Machine) {
	t.Helper()
	for _, m := range machines {
		limitSSH(t, m)
	}
	do()
	for _, m := range machines {
		if got := strings.Fields(m.Must(t, "iptables -nvxL INPUT 1 && iptables -F INPUT"))[0]; got != "1" {
			t.Errorf("got %s connections to %s, want 1", got, m.Name)
		}
	}
}

// setLoginShell gives root and admin on m that login shell.
func setLoginShell(t *testing.T, m *systemdtest.Machine, name string) {
	t.Helper()
	m.Must(t, `shell=$(command -v `+name+`) && sed -i -E "/^(root|admin):/s|[^:]*$|$shell|" /etc/passwd`)
}

// awaitMembers returns when first has these members, all ready, and no others.
func (f *fleet) awaitMembers(t *testing.T, names ...string) {
	t.Helper()
	f.first.Await(t, "orch nodes --format '{{.Name}} {{.Status}}'", "^"+strings.Join(names, " ready\n")+" ready\n$")
}

// TestInstallByTheManual follows install.md, and the hints of its commands, on servers that are not like the usual ones.
func TestInstallByTheManual(t *testing.T) {
	rig.ParallelLong(t)
	f := bootFleet(t, systemdtest.New(t))
	setLoginShell(t, f.first, "fish")
	setLoginShell(t, f.second, "tcsh")
	f.laptop.Must(t, "echo "+f.third.Addr+" fourth pi >>/etc/hosts") // third plays all machines that come and go
	steps := inTurn{t}
	steps.run("the check says what an engine cannot do", f.checkEngine)
	steps.run("settings", f.installWithSettings)
	steps.run("three commands, with linked directories", f.installWithLinks)
	steps.run("other commands connect once", f.useOverSSH)
	steps.run("commands act on the cluster that is named", f.nameCluster)
	steps.run("a machine is added", f.addMachine)
	steps.run("a machine joins by hand, and breaks", f.joinByHand)
	steps.run("a machine joins without an address", f.joinWithoutAddress)
}

// checkEngine has the docker command of third describe other engines, by changing the templates that it is given.
func (f *fleet) checkEngine(t *testing.T) {
	const wrapper = "/usr/local/sbin/docker"
	docker := f.third.Must(t, "command -v docker")
	pretend := func(field, value string) {
		f.third.Write(t, wrapper, fmt.Sprintf("#!/bin/bash\nvalue='%s'\nexec %s \"${@//%s/$value}\"\n", value, docker, field))
		f.third.Must(t, "chmod +x "+wrapper)
	}
	pretend(".Server.Arch", `"arm"`)
	exitsWith(t, f.laptop, "orch install root@third", 4, "Docker is built for arm ", "64-bit operating system", "nothing was changed")
	for _, hasLimit := range []bool{false, true} {
		pretend(".MemoryLimit", fmt.Sprint(hasLimit))
		out := exitsWith(t, f.laptop, "orch install --dry-run root@third", 0)
		if got := strings.Contains(out, "cgroup_enable=memory"); got == hasLimit {
			t.Errorf("with a memory cgroup %t: got a warning %t, want %t", hasLimit, got, !hasLimit)
		}
	}
	f.third.Must(t, "rm "+wrapper)
}

func (f *fleet) installWithSettings(t *testing.T) {
	for _, m := range f.servers[:2] {
		m.Must(t, "ip link add tailscale0 up type bridge && ip address add "+m.Addr+"/32 dev tailscale0")
	}
	f.first.Write(t, "/etc/orch/env", "ORCH_API=0.0.0.0:7070\n")
	connectsOnce(t, func() { f.laptop.Must(t, rig.Recipe(t, "install.md", "Settings", 1)) }, f.first, f.second)
	exitsWith(t, f.second, "cat /etc/orch/env", 0, "ORCH_ADVERTISE=tailscale0", "ORCH_ALLOW=host-mounts")
	exitsWith(t, f.laptop, rig.Recipe(t, "install.md", "Install", 1), 0, "first", "second")
}

func (f *fleet) installWithLinks(t *testing.T) {
	commands := rig.CommandsIn(t, rig.Recipe(t, "install.md", "Install, upgrade and remove", 1), 3)
	install, upgrade, uninstall := commands[0], commands[1], commands[2]
	f.third.Must(t, "mkdir /mnt/settings && ln -s /mnt/settings /etc/orch && ln -s '/mnt/a disk' /var/lib/orch")
	for _, command := range []string{install, uninstall} {
		exitsWith(t, f.laptop, command, 4, "root@third: /var/lib/orch is not a directory or a symbolic link to a directory")
	}
	f.third.Must(t, "mkdir '/mnt/a disk'")
	connectsOnce(t, func() { exitsWith(t, f.laptop, install, 0, "the cluster has 3 nodes", "the cluster is isolated") }, f.servers...)
	f.third.Must(t, "test -f '/mnt/a disk/secret' && orch run --rm --constraint node.name==third tiny cat /etc/hostname")
	connectsOnce(t, func() { exitsWith(t, f.laptop, "ORCH_API=ssh://root@first "+upgrade, 0, "already") }, f.servers...)
	connectsOnce(t, func() { exitsWith(t, f.laptop, uninstall, 0, "kept: link /var/lib/orch (to /mnt/a disk)") }, f.third)
	f.third.Must(t, "rm /etc/orch /var/lib/orch && rmdir /mnt/*")
	f.third.Await(t, "nft list tables bridge", `^$`)
	f.third.Await(t, tracesOfOrch, `^$`)
}

func (f *fleet) useOverSSH(t *testing.T) {
	// In the directory of a project, a command first looks up the names of its services.
	for line, m := range map[string]*systemdtest.Machine{
		"cd shop && orch --api ssh://root@first logs web; test $? = 3":   f.first,
		"cd shop && orch --api ssh://admin@second logs web; test $? = 3": f.second,
		"orch --api ssh://admin@second cluster backup cluster.orch":      f.second,
	} {
		connectsOnce(t, func() { f.laptop.Must(t, line) }, m)
	}

	f.laptop.Write(t, "/root/.ssh/config", "ControlMaster auto\nControlPath /root/%h.sock\nControlPersist yes\n")
	connectsOnce(t, func() {
		f.laptop.Must(t, "export TMPDIR=/nowhere && orch install root@first && orch --api ssh://root@first nodes")
		f.laptop.Must(t, "ssh -O exit first && rm .ssh/config") // the user's connection has outlived the commands
	}, f.first)

	f.laptop.Must(t, `mkfifo keys && touch asked || exit
script -qec 'echo $$ >pid; trap "" HUP; exec orch uninstall root@first root@second' /dev/null <>keys >asked &
until grep -q 'y/N' asked; do sleep 0.05; done
kill -KILL $(cat pid) && wait`)
	f.laptop.Await(t, "grep -lx ssh /proc/[0-9]*/comm; ls -A /tmp", `^$`)
}

func (f *fleet) nameCluster(t *testing.T) {
	const https, flag = "ORCH_API=https://first:7070 ", `add (--api \S+\w)`
	withToken := "ORCH_TOKEN=" + f.first.Must(t, "orch token --api") + " "
	exitsWith(t, f.laptop, https+"orch install root@third", 4, "cannot query the cluster", "nothing was changed")
	exitsWith(t, f.laptop, "orch install --api first:1,ssh://root@third root@third", 7, "nothing was changed")
	refusal := exitsWith(t, f.laptop, withToken+https+"orch install root@third", 4,
		"the join token is not available", "nothing was changed")
	for _, arguments := range []string{"root@second", "--api 'first:1, ssh://root@first:1, ssh://root@third, ssh://root@second'"} {
		exitsWith(t, f.laptop, withToken+https+"orch install --dry-run root@third "+arguments, 0, "join the cluster of root@second")
	}
	exitsWith(t, f.second, "orch install --api 127.0.0.1:7070 --dry-run root@third", 0, "join the cluster of this host")

	exitsWith(t, f.laptop, https+"orch install root@third "+rig.AdviceIn(t, refusal, `different cluster, add (\S+)`), 0,
		"has 1 node", "is isolated")
	const foreign = "root@third: not in the cluster at"
	exitsWith(t, f.laptop, "orch uninstall --api ssh://root@first --yes root@third", 4, foreign)
	upgrade := withToken + https + "orch upgrade root@third "
	exitsWith(t, f.laptop, upgrade+rig.AdviceIn(t, exitsWith(t, f.laptop, upgrade, 4, foreign), flag), 0, "already")

	exitsWith(t, f.laptop, https+"orch install root@third "+rig.AdviceIn(t, refusal, flag), 0, "the cluster has 3 nodes")
	exitsWith(t, f.laptop, "orch uninstall --api first:1 root@third", 0, "warning: cannot verify", "orch was removed")
}

func (f *fleet) addMachine(t *testing.T) {
	f.third.Must(t, "systemctl mask orch")
	f.third.Must(t, rig.AdviceIn(t, exitsWith(t, f.laptop, "orch install root@third", 4), `hint: run on the host: (systemctl .*)`))
	program, err := rig.OrchBinary()
	must(t, err)
	f.packProgram(t, "dist", program)
	exitsWith(t, f.laptop, rig.Recipe(t, "install.md", "Which binary a host gets", 1), 0, "the cluster has 3 nodes")
	const otherComputer = "set -e; export XDG_CONFIG_HOME=/root/other\n" // which has contexts of its own
	exitsWith(t, f.laptop, otherComputer+rig.Recipe(t, "install.md", "Contexts", 1), 0, "prod", "ssh://root@second")

	ways := rig.CommandsIn(t, rig.Recipe(t, "install.md", "Add hosts", 1), 2)
	for _, line := range []string{otherComputer + ways[1], ways[0]} {
		f.third.Await(t, "nft list tables bridge", "orch-")
		f.third.Must(t, "orch leave")
		f.third.Await(t, agentProcess, "=0\n")
		f.third.Await(t, "nft list tables bridge", `^$`)
		f.awaitMembers(t, "first", "second")
		exitsWith(t, f.laptop, line, 0, "root@fourth: joining first", "the cluster has 3 nodes")
	}
	f.third.Must(t, "systemctl stop orch")
	f.third.Must(t, rig.AdviceIn(t, exitsWith(t, f.laptop, "orch uninstall root@third", 4), `hint: start the agent .*?\((systemctl .*?)\)`))
	f.third.Await(t, "orch nodes --format '{{.Status}}'", `^(ready\n){3}$`)
	f.laptop.Must(t, "orch uninstall root@third")
}

func (f *fleet) joinByHand(t *testing.T) {
	f.laptop.Must(t, "scp /usr/local/bin/orch third:/usr/local/bin/")
	f.third.Write(t, "/root/recipe", rig.Recipe(t, "install.md", "Join with `orch join`", 1))
	f.third.Must(t, "ssh first orch token >token && script -qec 'sh -e recipe' /dev/null <token")
	f.awaitMembers(t, "first", "second", "third")

	f.third.Must(t, "orch run --name left --pull never --constraint node.name==third tiny sleep")
	f.third.Must(t, "systemctl kill --signal KILL orch && systemctl stop orch")
	commands := rig.Recipe(t, "install.md", "Uninstall", 2)
	refusal := exitsWith(t, f.laptop, "orch uninstall root@third", 4)
	rig.Says(t, "the recipe", commands, rig.AdviceIn(t, refusal, `cannot be repaired, run on the host: (.*?) \(`))
	f.laptop.Must(t, "set -e; export ORCH_API=ssh://root@first\n"+commands)
	f.awaitMembers(t, "first", "second")
	f.third.Must(t, "test -f /var/lib/orch.old/secret && test ! -e /usr/local/bin/orch")
	f.first.Must(t, "orch rm -d left")
	f.third.Must(t, "docker rm $(docker ps -aq -f label=orch.task)") // which fails for one that runs
}

func (f *fleet) joinWithoutAddress(t *testing.T) {
	f.second.Must(t, "echo ORCH_DISCOVER=true >/etc/orch/env && ip link delete tailscale0 && systemctl restart orch")
	f.laptop.Must(t, "scp /usr/local/bin/orch third:/usr/local/bin/")
	f.third.Must(t, "echo "+f.first.Addr+" nodes.example.org >>/etc/hosts")
	for _, line := range rig.CommandsIn(t, rig.Recipe(t, "install.md", "Join with `orch join`", 2), 2) {
		agent := f.third.Command(t.Context(), line)
		agent.Stderr = t.Output()
		must(t, agent.Start())
		f.third.Await(t, "orch nodes --format '{{.Status}}'", `^(ready\n){3}$`)
		f.third.Must(t, "orch leave")
		must(t, agent.Wait())
		f.awaitMembers(t, "first", "second")
	}
}
