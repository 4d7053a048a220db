package packages

import (
	"encoding/json"
	"flag"
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/tests/systemd/systemdtest"
)

var bootVM = flag.Bool("vm", false, "run the test that boots a virtual machine")

// TestRealKernel installs the .deb on Debian 13 in QEMU. It checks what the other tests cannot, because their machines share the host's
// kernel: cgroup v2 with all controllers, Docker's systemd driver, negative OOM scores, and a power cut.
func TestRealKernel(t *testing.T) {
	if !*bootVM {
		t.Skip("boots a virtual machine; make test-vm runs it")
	}
	version, commit := source(t)
	deb := filepath.Join(makeDist(t), fileName(version, "deb"))
	vm := systemdtest.BootVM(t, filepath.Join(root, ".cache"))
	m := machine{vm.Machine}
	t.Cleanup(func() {
		if t.Failed() {
			m.Run(t, "journalctl --unit orch --lines 100 --no-pager")
		}
	})

	fmt.Println(m.Must(t, "echo Linux $(uname -r), Docker $(docker version --format '{{.Server.Version}}')"))
	m.want(t, "docker info --format '{{.CgroupVersion}} {{.CgroupDriver}}'", "2 systemd")
	m.Copy(t, dockertest.Program(t), "/root/tiny")
	m.Must(t, `tar -c tiny | docker import --change 'ENTRYPOINT ["/tiny"]' - tiny:1`)
	m.Copy(t, deb, "/root/orch.deb")
	m.Must(t, "dpkg -i orch.deb && systemctl enable --now orch")
	m.wantAgent(t, version, commit)

	// On an emulated processor, the gateway can take longer to start than a task waits for it.
	m.Await(t, "docker ps --quiet --filter label=orch.network.node", `\w`)
	m.Await(t, "orch network ls 2>&1", "the cluster is isolated")

	t.Run("limits and stats", m.checkLimits)
	t.Run("OOM reports", m.checkOOMReports)
	t.Run("OOM scores", m.checkOOMScores)
	t.Run("isolation", m.checkIsolation)
	t.Run("reload", m.checkReload)
	t.Run("new ports", m.checkNewPorts)
	t.Run("power cut", func(t *testing.T) { checkPowerCut(t, vm) })
	t.Run("fence", m.checkFence)
}

// runTask starts a job of one task, and waits long enough for an emulated processor.
const runTask = "orch run --pull never --stop-timeout 1s --timeout 4m "

// containerOf returns a shell expression for the ID of a job's running container.
func containerOf(job string) string {
	return "$(docker ps --quiet --no-trunc --filter label=orch.job=" + job + ")"
}

// pidOf returns a shell expression for the first process of a container.
func pidOf(container string) string {
	return "$(docker inspect --format '{{.State.Pid}}' " + container + ")"
}

// agentPID is a shell expression for the process of the agent.
const agentPID = "$(systemctl show orch --property MainPID --value)"

// cgroupOf returns the directory of the cgroup of a job's container.
func (m machine) cgroupOf(t *testing.T, job string) string {
	t.Helper()
	return m.Must(t, "echo /sys/fs/cgroup/system.slice/docker-"+containerOf(job)+".scope")
}

func (m machine) checkLimits(t *testing.T) {
	m.Must(t, runTask+"--name limited -m 64m --cpus 0.1 --pids-limit 50 tiny:1 hold 24 out full burn sleep")
	defer m.Must(t, "orch rm limited")
	cgroup := m.cgroupOf(t, "limited")
	m.want(t, "cd "+cgroup+" && cat memory.max cpu.max pids.max", "67108864\n10000 100000\n50")
	m.Await(t, "orch logs limited", "full")
	m.Await(t, "cat "+cgroup+"/cpu.stat", `nr_throttled [1-9]`)

	// The agent's figures have to lie between the kernel's own, read before and after.
	cpuSeconds := func() float64 {
		microseconds, err := strconv.ParseFloat(m.Must(t, "sed -n 's/^usage_usec //p' "+cgroup+"/cpu.stat"), 64)
		testkit.Must(t, err)
		return microseconds / 1e6
	}
	before := cpuSeconds()
	var got api.TaskStats
	m.Await(t, fmt.Sprintf("orch stats --no-stream --format '{{ge .CPUSeconds %f}}' limited", before), `^true`)
	testkit.Must(t, json.Unmarshal([]byte(m.Must(t, "orch stats --no-stream -o ndjson limited")), &got))
	if after := cpuSeconds(); got.CPUSeconds < before || got.CPUSeconds > after {
		t.Errorf("got %.2f CPU seconds, want %.2f to %.2f", got.CPUSeconds, before, after)
	}
	if got.Memory < 24<<20 || got.Memory > 48<<20 || got.MemoryLimit != 64<<20 || got.PIDs == 0 {
		t.Errorf("got %+v, want 24 to 48 MiB of 64 MiB in use, and some processes", got)
	}
}

func (m machine) checkOOMReports(t *testing.T) {
	const reasons = "orch ps --all --format '{{.State}}: {{.Reason}}' "
	namesMemory := regexp.MustCompile(`out of memory|probably for exceeding its memory limit of 32MiB`)

	// Docker misses some OOM kills with cgroup v2, so either message is right. Five runs usually produce both.
	for range 5 {
		m.Must(t, runTask+"-d --name greedy --type batch --restart no -m 32m tiny:1 eat")
		if got := m.Await(t, reasons+"greedy", `^failed`); !namesMemory.MatchString(got) {
			t.Errorf("got %q, want a reason that names the memory", got)
		}
		m.Must(t, "orch rm greedy")
	}

	// After the kernel has killed a child process, Docker reports OOMKilled however the container exits.
	m.Must(t, runTask+"-d --name parent --type batch --restart no -m 32m tiny:1 child eat out survived sleep")
	m.Await(t, "orch logs parent", "survived")
	m.Await(t, "docker inspect --format '{{.State.OOMKilled}}' "+containerOf("parent"), `^true`)
	m.Must(t, "docker kill "+containerOf("parent"))
	if got := m.Await(t, reasons+"parent", `^failed`); !strings.Contains(got, "killed by signal 9") || namesMemory.MatchString(got) {
		t.Errorf("after docker kill: got %q, want only that it was killed by signal 9", got)
	}
	m.Must(t, "orch rm parent")
}

func (m machine) checkOOMScores(t *testing.T) {
	for _, c := range []struct {
		job      string
		priority int
		want     string
	}{{"lowest", -api.MaxPriority, "1000"}, {"plain", 0, "0"}, {"highest", api.MaxPriority, "-250"}} {
		m.Must(t, fmt.Sprintf(runTask+"--name %s --priority=%d tiny:1 sleep", c.job, c.priority))
		m.want(t, "cat /proc/"+pidOf(containerOf(c.job))+"/oom_score_adj", c.want)
	}
	m.Must(t, "orch rm lowest plain highest")

	m.want(t, "cat /proc/"+agentPID+"/oom_score_adj", "-500")
	m.want(t, "cat /proc/"+pidOf("$(docker ps --quiet --filter label=orch.network.node)")+"/oom_score_adj", "-500")
}

// checkIsolation leaves the jobs db and app running for the later steps.
func (m machine) checkIsolation(t *testing.T) {
	m.Must(t, runTask+"--name db --network back tiny:1 who 5432")
	m.Must(t, runTask+"--name app --network back tiny:1 sleep")
	m.Must(t, runTask+"--name stranger --project other --sysctl net.ipv4.tcp_syn_retries=2 tiny:1 sleep") // gives up after 7 s
	defer m.Must(t, "orch rm stranger")
	address := m.Must(t, "docker inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "+containerOf("db"))

	for _, target := range []string{"db.default:5432", address + ":5432"} {
		m.Await(t, "orch exec app /tiny get "+target, `db\.0`)
		if got := m.Run(t, "orch exec stranger /tiny out tried get "+target); got.Code == 0 || got.Stdout != "tried\n" {
			t.Errorf("a task on another network, connecting to %s: got %s, want that it tries and fails", target, got)
		}
	}
}

func (m machine) checkReload(t *testing.T) {
	const processes = "docker inspect --format '{{.Name}} {{.State.Pid}}' $(docker ps --quiet) | sort"
	before := m.Must(t, processes)
	oldAgent := m.Must(t, "echo "+agentPID)

	m.Must(t, "systemctl reload orch")

	if got := m.Must(t, "echo "+agentPID); got == oldAgent {
		t.Errorf("got the agent %s, want a new one", got)
	}
	m.want(t, "cat /proc/"+agentPID+"/oom_score_adj", "-500")
	m.Await(t, "orch exec app /tiny get db:5432", `db\.0`)
	m.want(t, processes, before)
}

// checkNewPorts needs a kernel that has to load the netfilter modules with which the gateway holds clients.
func (m machine) checkNewPorts(t *testing.T) {
	m.Must(t, runTask+"--name ftp --network back tiny:1 passive 21")
	defer m.Must(t, "orch rm ftp")
	m.Await(t, "orch services | grep ^ftp", `1/1`)

	m.want(t, "orch exec app /tiny download ftp:21", "100 downloads")
}

func checkPowerCut(t *testing.T, vm *systemdtest.VM) {
	m := machine{vm.Machine}
	m.Must(t, "sync") // so that only the writes below are at risk

	// The file is the control: nothing syncs it, so its content only survives if the cut was too gentle.
	m.Must(t, "echo hunter2 | orch secret create late - && "+runTask+"-d --name late --secret late tiny:1 cat /run/secrets/late sleep && "+
		"echo unsynced >control")
	vm.CutPower()
	vm.PowerOn(t)

	m.want(t, "cat control 2>/dev/null; true", "")
	m.Await(t, "orch logs --raw late", "hunter2")
	got := m.Await(t, "orch events --filter job=db", "restarted in place")
	wantText(t, got, "interrupted by a restart of the host or Docker")
	m.Await(t, "orch exec app /tiny get db:5432", `db\.0`)
	m.Must(t, "orch rm late db app")
}

// checkFence kills the agent of a task that has a lease. The fence process has to survive that, and to kill the task's cgroup.
func (m machine) checkFence(t *testing.T) {
	// Tasks get leases only in a cluster of three or more members, since a smaller one cannot fail over.
	m.Must(t, "orch token >token")
	for _, port := range []string{"7080", "7090"} {
		name := "voter-" + port
		m.Must(t, "systemd-run --unit "+name+" orch join 10.0.2.15 --token-file /root/token --join-timeout 4m --drivers process "+
			"--name "+name+" --data-dir /root/"+name+" --ports "+port)
	}
	m.Await(t, "orch nodes --format '{{.Status}}'", `^(ready\n){3}$`)

	m.Must(t, runTask+"--name leased -v data:/data --copies 1 --failover-after 1m tiny:1 sleep")
	container := m.Must(t, "echo "+containerOf("leased"))
	m.Await(t, "ls /var/lib/orch/warden", container)
	fence := m.Await(t, "cat /var/lib/orch/warden/warden", `^\d+`)
	m.want(t, "cat /proc/"+strings.TrimSpace(fence)+"/cgroup", "0::/")

	m.Must(t, "mkdir -p /run/systemd/system/orch.service.d && "+
		`printf '[Service]\nRestart=no\n' >/run/systemd/system/orch.service.d/stay-down.conf && systemctl daemon-reload`)
	m.Must(t, "systemctl kill --signal KILL orch")
	m.want(t, "docker inspect --format '{{.State.Status}}' "+container, "running")

	m.Await(t, "docker inspect --format '{{.State.Status}} {{.State.ExitCode}}' "+container, `^exited 137`)
	m.want(t, "systemctl is-active orch; true", "failed")
}
