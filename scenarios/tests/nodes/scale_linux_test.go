package nodes_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// BenchmarkScale gives clusters of 10, 50 and 100 nodes the same hundred jobs, each as soon as the one before is acknowledged. It reports
// the time until all run (run-s), and the processor time and bytes of all agents until then (cpu-s, MB), also as multiples of those of ten
// nodes (cpu-of-10, MB-of-10).
//
// Work that nodes put off must not be missed. So the figures net-cpu-s and net-MB count for scaleWindow longer, less what the idle
// cluster takes in that time. So does bystander-ms/job, the processor time of a cordoned node, which is asked for no bid.
//
// At last, ten of the hundred hosts die, see measureDeaths (repair-s). The benchmark fails if a task starts twice, or a living node is taken
// for dead.
func BenchmarkScale(b *testing.B) {
	var ten cost
	for _, nodes := range []int{10, 50, 100} {
		b.Run(fmt.Sprint("nodes=", nodes), func(b *testing.B) {
			for b.Loop() {
				spent := measureJobs(b, nodes)
				if nodes == 10 {
					ten = spent
				} else if ten.cpu > 0 {
					b.ReportMetric(spent.cpu/ten.cpu, "cpu-of-10")
					b.ReportMetric(spent.sent/ten.sent, "MB-of-10")
				}
			}
		})
	}
}

// BenchmarkFixedRate submits two jobs of three processes a second for scaleWindow. Unlike in BenchmarkScale, the shared cores are not
// saturated, so the figures also apply to separate hosts.
//
// It reports an average node's share of a core (%cpu/node), also while idle, and what it sends (kB/s/node, packets/s/node). If jobs/s is
// well below two, the host is too slow for that size. The traffic is that of the loopback interface, so nothing else may use it.
func BenchmarkFixedRate(b *testing.B) {
	for _, nodes := range []int{10, 40, 100} {
		b.Run(fmt.Sprint("nodes=", nodes), func(b *testing.B) {
			for b.Loop() {
				measureFixedRate(b, nodes)
			}
		})
	}
}

// measureFixedRate runs and reports one size of BenchmarkFixedRate.
func measureFixedRate(b *testing.B, nodes int) {
	const (
		interval = 500 * time.Millisecond
		jobs     = int(rig.ScaleWindow / interval)
		replicas = 3
	)

	ctx, l := startLarge(b, nodes)
	must(b, lab.Pause(ctx, rig.ScaleWindow/2+time.Duration(nodes)*rig.ScaleQuiet))
	quiet := costSoFar(b, l, nil)
	must(b, lab.Pause(ctx, rig.ScaleWindow/2))
	began, before := time.Now(), costSoFar(b, l, nil)
	idle := before.less(quiet, 1)

	for i := range jobs {
		rig.Submit(ctx, b, l.Nodes()[i%nodes], rig.Sleeper(fmt.Sprint("job", i), replicas))
		next := began.Add(time.Duration(i+1) * interval)
		must(b, lab.Pause(ctx, time.Until(next)))
	}
	must(b, lab.Within(ctx, time.Minute, "all tasks run", func(ctx context.Context) error {
		running, err := l.Nodes()[0].Service().Tasks(ctx, api.TaskFilter{State: api.Running})
		if err == nil && len(running) != jobs*replicas {
			err = fmt.Errorf("%d do", len(running))
		}
		return err
	}))
	spent := costSoFar(b, l, nil).less(before, 1)

	nodeSeconds := float64(nodes) * spent.seconds
	rig.Report(b, float64(jobs)/spent.seconds, "jobs/s")
	rig.Report(b, 100*idle.cpu/idle.seconds/float64(nodes), "idle-%cpu/node")
	rig.Report(b, 100*spent.cpu/nodeSeconds, "%cpu/node")
	rig.Report(b, spent.sent/1e3/nodeSeconds, "kB/s/node")
	rig.Report(b, spent.packets/nodeSeconds, "packets/s/node")
	must(b, checkStartedOnce(ctx, l, began, jobs*replicas, nil))
	must(b, l.Close())
}

// measureJobs runs and reports one size of BenchmarkScale, and returns what was spent until all jobs ran.
func measureJobs(b *testing.B, nodes int) cost {
	ctx, l := startLarge(b, nodes)
	workers, bystanders := l.Nodes()[:nodes-nodes/10], l.Nodes()[nodes-nodes/10:]
	for _, n := range bystanders {
		_, err := n.Service().CordonNode(ctx, string(n.ID()))
		must(b, err)
	}
	must(b, lab.Pause(ctx, rig.ScaleWindow/2+time.Duration(nodes)*rig.ScaleQuiet))
	quiet := costSoFar(b, l, bystanders)
	must(b, lab.Pause(ctx, rig.ScaleWindow))
	began, before := time.Now(), costSoFar(b, l, bystanders)
	idle := before.less(quiet, 1)

	b.Log("the jobs begin")
	runJobs(ctx, b, workers[0], "job", rig.ScaleJobs, 3)
	spent := costSoFar(b, l, bystanders).less(before, 1)
	must(b, lab.Pause(ctx, rig.ScaleWindow))
	net := costSoFar(b, l, bystanders).less(before, 1)
	net = net.less(idle, net.seconds/idle.seconds)

	rig.Report(b, spent.seconds, "run-s")
	rig.Report(b, spent.cpu, "cpu-s")
	rig.Report(b, spent.sent/1e6, "MB")
	rig.Report(b, net.cpu, "net-cpu-s")
	rig.Report(b, net.sent/1e6, "net-MB")
	rig.Report(b, 1000*net.bystander/rig.ScaleJobs, "bystander-ms/job")
	rig.Report(b, 100*idle.cpu/idle.seconds/float64(nodes), "idle-%cpu")
	resident := rig.Usage(b, rig.PIDsOf(l)).Resident // with the program's own pages, which all share
	rig.Report(b, float64(resident)/float64(nodes)/1e6, "resident-MB")
	must(b, checkStartedOnce(ctx, l, began, 3*rig.ScaleJobs, nil))
	if nodes == 100 {
		measureDeaths(ctx, b, l)
	}
	must(b, l.Close())
	return spent
}

// measureDeaths brings a cluster of BenchmarkScale to a thousand tasks, kills ten hosts at once, and reports the time until all tasks run
// again.
func measureDeaths(ctx context.Context, b *testing.B, l *lab.Lab) {
	const tasks, replicas = 1000, 10
	witness, victims := l.Nodes()[0], l.Nodes()[1:11]
	for i := range (tasks - 3*rig.ScaleJobs) / replicas { // the cores would not start all at once in time
		runJobs(ctx, b, witness, fmt.Sprint("more", i, "-"), 1, replicas)
	}
	must(b, lab.Pause(ctx, rig.ScaleWindow))
	b.Log("the hosts die")
	var began, lastStart time.Time
	since := time.Now()
	must(b, l.KillHosts(ctx, func() { began = time.Now() }, victims...))
	must(b, lab.Within(ctx, 3*time.Minute, "all tasks run again", func(ctx context.Context) error {
		running, err := witness.Service().Tasks(ctx, api.TaskFilter{State: api.Running})
		running = slices.DeleteFunc(running, func(t api.Task) bool { return slices.Contains(victims, l.NodeByID(t.Node)) })
		if err == nil && len(running) != tasks {
			err = fmt.Errorf("%d do", len(running))
		}
		for _, t := range running {
			if t.StartedAt != nil && t.StartedAt.After(lastStart) {
				lastStart = *t.StartedAt
			}
		}
		return err
	}))
	rig.Report(b, lastStart.Sub(began).Seconds(), "last-start-s") // repair-s includes this process's own wait for a core
	rig.Report(b, time.Since(began).Seconds(), "repair-s")
	must(b, checkStartedOnce(ctx, l, since, tasks, victims))
}

// startLarge starts a cluster with the timing of real ones, one node at a time: they share the cores of one machine. The APIs are on Unix
// sockets, so that the loopback interface carries only what nodes send to each other.
func startLarge(b *testing.B, nodes int) (context.Context, *lab.Lab) {
	_, l := rig.NewLab(b, lab.Config{Profile: "lan", Sockets: true, NormalPriority: true, Env: []string{"ORCH_JOIN_TIMEOUT=2m"}})
	ctx := rig.Deadline(b, 15*time.Minute)
	for range nodes {
		_, err := l.AddNode(ctx, api.Resources{CPUs: 4 * api.Core, Memory: 4 << 30})
		must(b, err)
	}
	must(b, l.AwaitReady(ctx))
	return ctx, l
}

// runJobs submits jobs to a node one after the other, and returns when it says that all run.
func runJobs(ctx context.Context, t testing.TB, n *lab.Node, prefix string, jobs, replicas int) {
	t.Helper()
	for i := range jobs {
		rig.Submit(ctx, t, n, rig.Sleeper(fmt.Sprint(prefix, i), replicas))
	}
	for i := range jobs {
		if _, reached, err := n.Service().WaitJob(ctx, fmt.Sprint(prefix, i), api.GoalRunning); err != nil || !reached {
			t.Fatalf("wait until %s%d runs: reached %t, %v", prefix, i, reached, err)
		}
	}
}

// checkStartedOnce returns an error unless want tasks run, each once. It also does so if some node has, after since, taken another one than
// the victims for dead, or seen a task fail or be started twice.
func checkStartedOnce(ctx context.Context, l *lab.Lab, since time.Time, want int, victims []*lab.Node) error {
	tasks, err := l.Alive()[0].Service().Tasks(ctx, api.TaskFilter{State: api.Running})
	if err != nil {
		return err
	}
	instances, err := l.Instances(ctx)
	if err != nil {
		return err
	}
	running := map[string]api.Task{}
	for _, t := range tasks {
		running[t.ID] = t
	}
	wrong := append(lab.Compare(running, instances), l.Fallen()...)
	if len(running) != want {
		wrong = append(wrong, fmt.Sprintf("%d tasks run, want %d", len(running), want))
	}
	bad := []api.EventType{api.EventTaskLost, api.EventTaskSuperseded, api.EventTaskFailed, api.EventNodeFailed, api.EventNodeIsolated}
	superseded := map[string]bool{}
	for _, n := range l.Alive() {
		if err := n.Service().Events(ctx, api.EventFilter{Since: since, Types: bad}, func(e api.Event) error {
			if slices.Contains(victims, l.NodeByID(e.Node)) {
				return nil
			}
			if e.Type == api.EventTaskSuperseded {
				superseded[e.Task] = true
			} else {
				wrong = append(wrong, fmt.Sprintf("%s tells of %s %s on %s: %s", n.Name, e.Type, e.Task, e.NodeName, e.Message))
			}
			return nil
		}); err != nil {
			return err
		}
	}

	wrong = wrong[:min(len(wrong), 20)]
	for _, task := range slices.Sorted(maps.Keys(superseded)) {
		wrong = append(wrong, task+" was placed twice:")
		wrong = append(wrong, placementHistory(ctx, l, task, since)...)
	}
	if len(wrong) > 0 {
		return errors.New(strings.Join(wrong, "\n"))
	}
	return nil
}

// placementHistory returns the evidence for why a task was placed twice, in order of time. Two
// auctioneers mean that a node stepped in, and a silent award that the winner responded too late.
// A spare or a move shows in the auction's reason.
func placementHistory(ctx context.Context, l *lab.Lab, task string, since time.Time) []string {
	var lines []string
	note := func(at time.Time, format string, args ...any) {
		if at.After(since) {
			lines = append(lines, fmt.Sprintf("  %7.2fs ", at.Sub(since).Seconds())+fmt.Sprintf(format, args...))
		}
	}

	// Most nodes see only the attempt that has won, so all are queried.
	job, index, _ := strings.Cut(task, ".")
	seen := map[string]bool{}
	for _, n := range l.Alive() {
		err := n.Service().Events(ctx, api.EventFilter{Since: since, Task: task}, func(e api.Event) error {
			if event := fmt.Sprintf("%s %s on %s", e.Type, e.Attempt(), e.NodeName); !seen[event] {
				seen[event] = true
				note(e.Time, "%s: %s", event, e.Message)
			}
			return nil
		})
		log, logErr := os.ReadFile(n.LogFile())
		if err := errors.Join(err, logErr); err != nil {
			note(time.Now(), "%s: %v", n.Name, err)
		}

		for line := range strings.Lines(string(log)) {
			if strings.Contains(line, "scheduling from this node") && slices.Contains(strings.Fields(line), "job="+job) {
				lines = append(lines, "  log of "+n.Name+": "+strings.TrimSpace(line))
			}
		}
	}

	// The API lists the winning auction and those that began before it.
	for back := 0; ; back++ {
		auction, err := l.Alive()[0].Service().Auction(ctx, task, back)
		if err != nil {
			note(time.Now(), "no further auctions: %v", err)
			break
		}

		note(auction.StartedAt, "%s auctions, bids take %.0f ms: %s", auction.AuctioneerName, auction.CallMS, auction.Reason)
		for _, award := range auction.Awards {
			if strconv.Itoa(award.Slot) == index {
				note(auction.StartedAt, "%s awards attempt %d to %s, %s after %.0f ms %s",
					auction.AuctioneerName, award.Epoch, award.NodeName, award.Outcome, award.TookMS, award.Reason)
			}
		}
	}

	slices.Sort(lines)
	return lines
}

// A cost is what the agents of a lab have spent in some time.
type cost struct {
	seconds   float64
	cpu       float64 // seconds of all agents
	bystander float64 // seconds of one agent that gets no tasks, on average
	sent      float64 // bytes on the loopback interface, headers included
	packets   float64 // on the loopback interface
}

// less returns c minus times d.
func (c cost) less(d cost, times float64) cost {
	return cost{
		seconds:   c.seconds - times*d.seconds,
		cpu:       c.cpu - times*d.cpu,
		bystander: c.bystander - times*d.bystander,
		sent:      c.sent - times*d.sent,
		packets:   c.packets - times*d.packets,
	}
}

// costSoFar reads the counters of a cost. Only the difference of two results has a meaning.
func costSoFar(t testing.TB, l *lab.Lab, bystanders []*lab.Node) cost {
	t.Helper()
	self, err := procfs.Self()
	must(t, err)
	devices, err := self.NetDev()
	must(t, err)
	c := cost{seconds: float64(time.Now().UnixMilli()) / 1000, cpu: rig.Usage(t, rig.PIDsOf(l)).CPU.Seconds(),
		sent: float64(devices["lo"].TxBytes)}
	c.packets = float64(devices["lo"].TxPackets)
	for _, n := range bystanders {
		c.bystander += rig.Usage(t, []int{n.PID()}).CPU.Seconds() / float64(len(bystanders))
	}
	return c
}
