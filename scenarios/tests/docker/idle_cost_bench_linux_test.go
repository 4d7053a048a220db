package docker_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"github.com/prometheus/procfs/blockdevice"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

const (
	costSettleTime = 150 * time.Second // until new tasks are polled less often, and new files are no longer read again
	costWindow     = 4 * time.Minute   // one period of the disk test's real writes
	checkedImage   = "checked:1"       // swarmImage with a health command
)

// idleServices has 20 containers in total. Swarm has no equivalent of a domain or a volume's copy.
var idleServices = []struct {
	name                  string
	replicas              int
	image, command        string
	orchFlags, swarmFlags string
}{
	{"db", 1, rig.SwarmImage, "listen 5432", "-v rows:/data --copies 1", "--mount source=rows,target=/data"},
	{"checked", 6, checkedImage, "listen 7000", "", ""},
	{"site", 3, rig.SwarmImage, "site 80", "--domain " + siteDomain + ":80,http", ""},
	{"worker", 10, rig.SwarmImage, "sleep", "", ""},
}

// BenchmarkIdleCost measures what idle nodes of orch and of Docker Swarm use. Each cluster has three machines with their own ext4 disks,
// and runs idleServices. Both are measured during the same four minutes, so that a host whose speed drifts favours neither.
//
// The results are means per node. CPU time, wakeups and anonymous memory are those of dockerd, containerd and orch's own processes.
// Shims, runc and the tasks are left out. Writes include the file system's journal, and depend on the host's vm.dirty_expire_centisecs.
//
// The host must be quiet: when other programs' use of memory changes, each node records that, which can double the writes.
func BenchmarkIdleCost(b *testing.B) {
	b.Setenv("GOGC", "") // the engines and agents would inherit a setting that is meant for the compiler
	ctx := rig.Deadline(b, 10*rig.Patience)
	ours, theirs := bootIdleMachines(b, "orch"), bootIdleMachines(b, "swarm")
	startOrch(ctx, b, ours)
	overlay := startSwarm(ctx, b, theirs)

	for _, s := range idleServices {
		common := fmt.Sprintf("--name %s --replicas %d", s.name, s.replicas)
		ours[0].Must(fmt.Sprintf("orch run -d --pull never %s %s %s %s", common, s.orchFlags, s.image, s.command))
		theirs[0].Must(fmt.Sprintf("%s --network %s --endpoint-mode dnsrr %s %s %s %s",
			createService, overlay, common, s.swarmFlags, imageID(s.image), s.command))
	}

	ourTasks, theirTasks := awaitIdleTasks(ctx, b, ours), awaitIdleTasks(ctx, b, theirs)
	all := slices.Concat(ours, theirs)
	for _, m := range all {
		m.Must(`if docker ps --no-trunc | grep -q 'listen 5432'; then
			dir=$(docker volume inspect --format '{{.Mountpoint}}' rows) && seq 1000 | split -l 1 -a 3 - "$dir/row"
		fi`)
	}
	must(b, lab.Pause(ctx, costSettleTime))
	for _, m := range all {
		m.Must(onLoopDisk + "sync --file-system /run/disk")
	}

	for b.Loop() {
		oursBefore, theirsBefore := readNodeUsages(b, ours), readNodeUsages(b, theirs)
		must(b, lab.Pause(ctx, costWindow))
		orch := idleCostRows(oursBefore, readNodeUsages(b, ours))
		swarm := idleCostRows(theirsBefore, readNodeUsages(b, theirs))

		for unit, value := range orch {
			b.ReportMetric(value, "orch-"+unit)
			b.ReportMetric(swarm[unit], "swarm-"+unit)
			if swarm[unit] > 0 {
				b.ReportMetric(value/swarm[unit], "ratio-"+unit)
			}
		}
	}

	// The results count only if the clusters were idle and working.
	if !slices.Equal(ourTasks, awaitIdleTasks(ctx, b, ours)) || !slices.Equal(theirTasks, awaitIdleTasks(ctx, b, theirs)) {
		b.Error("containers were replaced during the measurement")
	}
	ours[0].Must("orch events && orch volume ls && orch status")
}

// bootIdleMachines returns three machines in a new network, each with its own disk and the images of idleServices.
func bootIdleMachines(b *testing.B, prefix string) (machines []*rig.Machine) {
	net := rig.NewNetwork(b)
	for i := range swarmManagers {
		m := net.Machine(fmt.Sprint(prefix, i+1), swarmAddr(i)+"/24")
		m.Env = append(m.Env, "ORCH_PROFILE=lan")
		useLoopDisk(m)
		machines = append(machines, m)
	}

	first := machines[0]
	rig.HaveImage(b, first.Host(), rig.SwarmImage)
	first.Must("docker create --pull never --name base " + rig.SwarmImage)
	first.Must(`docker commit --change 'HEALTHCHECK CMD ["/tiny", "exit", "0"]' base ` + checkedImage + " && docker rm base")
	for _, m := range machines[1:] {
		m.Must("docker --host " + first.Host() + " save " + rig.SwarmImage + " " + checkedImage + " | docker load")
	}
	return machines
}

// awaitIdleTasks waits until all containers of idleServices run, and returns their sorted IDs.
func awaitIdleTasks(ctx context.Context, b *testing.B, machines []*rig.Machine) (ids []string) {
	want := 0
	for _, s := range idleServices {
		want += s.replicas
	}

	rig.PollCommand(ctx, b, "all containers run", 2*rig.EngineTime, func(ctx context.Context) error {
		ids = nil
		for _, m := range machines {
			out, err := m.Shell(ctx, "docker ps --quiet --filter ancestor="+rig.SwarmImage+" --filter ancestor="+checkedImage).Output()
			if err != nil {
				return err
			}
			ids = append(ids, strings.Fields(string(out))...)
		}
		if len(ids) != want {
			return fmt.Errorf("got %d, want %d", len(ids), want)
		}
		return nil
	})
	slices.Sort(ids)
	return ids
}

// nodeUsage is a reading of one machine's counters, and of its memory. Sizes are in bytes, and CPU times in seconds.
type nodeUsage struct {
	at                        time.Time
	cpu, agentCPU, wakeups    float64
	written, flushes, traffic float64
	anonymous, orchPSS        float64
}

func readNodeUsages(b *testing.B, machines []*rig.Machine) (all []nodeUsage) {
	const sectorSize = 512
	devices, err := blockdevice.NewDefaultFS()
	must(b, err)

	for _, m := range machines {
		device, err := m.Shell(b.Context(), "findmnt -no SOURCE --mountpoint /run/disk").Output()
		must(b, err)
		disk, _, err := devices.SysBlockDeviceStat(filepath.Base(strings.TrimSpace(string(device))))
		must(b, err)

		// The machine's own /proc lists only its processes, including those in containers.
		proc, err := procfs.NewFS("/proc/" + m.PID() + "/root/proc")
		must(b, err)
		first, err := proc.Proc(1)
		must(b, err)
		links, err := first.NetDev()
		must(b, err)

		use := nodeUsage{
			at:      time.Now(),
			written: float64(disk.WriteSectors * sectorSize),
			flushes: float64(disk.FlushRequestsCompleted),
			traffic: float64(links["eth0"].RxBytes + links["eth0"].TxBytes),
		}
		processes, err := proc.AllProcs()
		must(b, err)
		for _, process := range processes {
			use.addProcess(b, proc, process)
		}
		all = append(all, use)
	}
	return all
}

// addProcess adds the usage of a process if it belongs to the engine or to orch.
func (u *nodeUsage) addProcess(b *testing.B, proc procfs.FS, process procfs.Proc) {
	args, _ := process.CmdLine() // a health command may have exited
	if len(args) < 2 {
		return
	}
	program := filepath.Base(args[0])
	isHelper := args[1] == "gateway" || args[1] == "warden"
	isAgent := program == "orch" && !isHelper
	if !isAgent && !isHelper && program != "dockerd" && program != "containerd" {
		return
	}

	stat, err := process.Stat()
	must(b, err)
	u.cpu += stat.CPUTime()
	if isAgent {
		u.agentCPU += stat.CPUTime()
	}

	memory, err := process.ProcSMapsRollup()
	must(b, err)
	u.anonymous += float64(memory.Anonymous)
	if isAgent || isHelper {
		u.orchPSS += float64(memory.Pss)
	}

	threads, err := proc.AllThreads(process.PID)
	must(b, err)
	for _, thread := range threads {
		status, _ := thread.NewStatus() // a thread that has exited counts as zero
		u.wakeups += float64(status.VoluntaryCtxtSwitches)
	}
}

// idleCostRows turns two readings of a cluster into results, by unit.
func idleCostRows(before, after []nodeUsage) map[string]float64 {
	const secondsPerDay = 24 * 60 * 60
	rows := map[string]float64{}
	addToMean := func(unit string, value float64) { rows[unit] += value / float64(len(after)) }

	var written []float64
	for i, end := range after {
		start := before[i]
		seconds := end.at.Sub(start.at).Seconds()
		days := seconds / secondsPerDay
		written = append(written, (end.written-start.written)/1e6/days)

		addToMean("%cpu", 100*(end.cpu-start.cpu)/seconds)
		addToMean("%cpu-agent", 100*(end.agentCPU-start.agentCPU)/seconds)
		addToMean("wakeups/s", (end.wakeups-start.wakeups)/seconds)
		addToMean("written-MB/day", written[i])
		addToMean("flushes/day", (end.flushes-start.flushes)/days)
		addToMean("traffic-GB/month", 30*(end.traffic-start.traffic)/1e9/days)
		addToMean("anonymous-MB", end.anonymous/1e6)
		addToMean("own-PSS-MB", end.orchPSS/1e6)
	}
	rows["quietest-MB/day"] = slices.Min(written)
	rows["busiest-MB/day"] = slices.Max(written)
	return rows
}
