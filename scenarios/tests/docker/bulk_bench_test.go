package docker_test

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// BenchmarkBesideBulk has three machines with links of 20 or 100 Mbit/s. It measures how long nodes need
// to agree while nobody else uses these links, and while eight containers load from services on other
// machines as fast as they can. It reports medians: until a new job is on three disks (ms/job), for an
// auction (ms/auction), and until two nodes know that the agent of another was killed (ms/death). It also
// reports what all links carry (Mbit/s), and how busy the processors are (busy-%).
//
// In one run each connection has a queue of its own at its link, as fq_codel gives it. In the other all share one.
func BenchmarkBesideBulk(b *testing.B) {
	ctx := rig.Deadline(b, 20*rig.Patience)
	l := newBulkLab(ctx, b)
	for _, link := range []struct {
		mbit   int
		queues string
	}{{20, "own"}, {20, "shared"}, {100, "own"}, {100, "shared"}} {
		b.Run(fmt.Sprintf("%dMbit/%s", link.mbit, link.queues), func(b *testing.B) {
			for _, m := range l.all {
				m.Must("tc qdisc del dev eth0 root 2>/dev/null; rate=" + strconv.Itoa(link.mbit) + "mbit; " + queues[link.queues])
			}
			l.full, l.took = 2*link.mbit, map[string][]float64{}
			for b.Loop() {
				l.measure(ctx, "alone", false)
				l.measure(ctx, "beside", true)
			}
			for what, values := range l.took {
				b.ReportMetric(rig.Median(values), what)
			}
		})
	}
}

// queues limit a link to $rate. For queues of their own, the filter chooses one of 32 by the TCP ports, and the
// burst lets connections that send little go first, as fq_codel does.
var queues = map[string]string{
	"shared": `tc qdisc add dev eth0 root handle 1: htb default 10 &&
		tc class add dev eth0 parent 1: classid 1:10 htb rate $rate burst 32k cburst 32k quantum 3000 &&
		tc qdisc add dev eth0 parent 1:10 pfifo_fast`,
	"own": `tc qdisc add dev eth0 root handle 1: htb default 10 &&
		tc class add dev eth0 parent 1: classid 1:1 htb rate $rate burst 32k cburst 32k &&
		for i in $(seq 16 47); do tc class add dev eth0 parent 1:1 classid 1:$(printf %x $i) htb rate 1mbit burst 15k ceil $rate quantum 3000 || exit; done &&
		tc filter add dev eth0 parent 1: protocol all bpf bytecode "7,40 0 0 34,7 0 0 0,40 0 0 36,12 0 0 0,84 0 0 31,4 0 0 65552,22 0 0 0"`,
}

// bulkLab is a cluster of three machines. Each has tasks that load from a service on the next one.
type bulkLab struct {
	b            *testing.B
	all          []*rig.Machine
	took         map[string][]float64 // by the name of the metric
	full         int                  // Mbit/s that all links carry together when they are full
	jobs, deaths int                  // so far
}

func newBulkLab(ctx context.Context, b *testing.B) *bulkLab {
	l := &bulkLab{b: b, took: map[string][]float64{}}
	net, names := rig.NewNetwork(b), []string{"a", "b", "c"}
	for i, name := range names {
		m := net.Machine(name, fmt.Sprintf("203.0.113.%d/24", 7+i))
		rig.HaveImage(b, m.Host(), "tiny:1")
		if i == 0 {
			m.Agent(ctx, "orch start --drivers docker,process")
		} else {
			m.Agent(ctx, "orch join 203.0.113.7 --drivers docker,process --token-file -", l.all[0].Types(ctx, "orch token").Stdout)
		}
		l.all = append(l.all, m)
	}
	for _, name := range names {
		l.all[0].Must("orch run --name pour-" + name + " --constraint node.hostname==" + name + " tiny:1 pour 80")
	}
	prints(l.all[0], ctx, "orch services", 3, "1/1")
	for i, name := range names {
		take := strings.Repeat(" take pour-"+names[(i+1)%3]+":80", 1000)
		l.all[0].Must(fmt.Sprintf("orch run --name take-%s -n %d --constraint node.hostname==%s tiny:1%s",
			name, []int{3, 3, 2}[i], name, take))
	}
	return l
}

// measure notes how long the nodes need, with or without transfers beside.
func (l *bulkLab) measure(ctx context.Context, name string, transfers bool) {
	l.load(ctx, transfers)
	busy, sent, began := l.busy(ctx), l.sent(ctx), time.Now()
	for i := range 15 {
		l.job(ctx, name, l.all[i%3])
	}
	l.note("Mbit/s-"+name, float64(l.sent(ctx)-sent)*8/1e6/time.Since(began).Seconds())
	now := l.busy(ctx)
	l.note("busy-%-"+name, 100*(1-float64(now[1]-busy[1])/float64(now[0]-busy[0])))
	for range 3 {
		l.death(ctx, name)
	}
}

func (l *bulkLab) note(what string, value float64) { l.took[what] = append(l.took[what], value) }

// load starts or stops the transfers, and returns when the links are full or empty.
func (l *bulkLab) load(ctx context.Context, on bool) {
	signal := map[bool]string{false: "STOP", true: "CONT"}[on] // a machine with paused containers could not be ended
	for _, m := range l.all {
		m.Must("docker kill -s " + signal + " $(docker ps -q --filter label=orch.job=take-" + m.Name + ")")
	}
	sent, at := l.sent(ctx), time.Now()
	rig.Eventually(ctx, l.b, "the links are full or empty", rig.Patience, func(ctx context.Context) error {
		now, took := l.sent(ctx), time.Since(at).Seconds()
		speed := float64(now-sent) * 8 / 1e6 / took
		if took > 1 {
			sent, at = now, time.Now()
		}
		if took < 1 || on != (speed > float64(l.full)) {
			return fmt.Errorf("they carry %.0f Mbit/s", speed)
		}
		return nil
	})
}

// sent returns how many bytes all machines have sent.
func (l *bulkLab) sent(ctx context.Context) (bytes int) {
	for _, m := range l.all {
		n, err := strconv.Atoi(strings.TrimSpace(m.Types(ctx, "grep ' eth0:' /proc/net/dev | tr -s ' ' | cut -d' ' -f11").Stdout))
		must(l.b, err)
		bytes += n
	}
	return bytes
}

// busy returns the time of all processors, and that in which they had nothing to do.
func (l *bulkLab) busy(ctx context.Context) (times [2]int) {
	for i, field := range strings.Fields(l.all[0].Types(ctx, "head -1 /proc/stat").Stdout)[1:9] {
		n, err := strconv.Atoi(field)
		must(l.b, err)
		times[0] += n
		if i == 3 || i == 4 { // idle, or waiting for a disk
			times[1] += n
		}
	}
	return times
}

var storedIn = regexp.MustCompile(`stored on \d nodes \((\d+) ms\)`)

// job submits a job on a machine, and removes it when it runs.
func (l *bulkLab) job(ctx context.Context, when string, m *rig.Machine) {
	l.jobs++
	name := fmt.Sprintf("j%d", l.jobs)
	s := m.Types(ctx, "orch run --driver process --cpus 0.01 -m 1m --name "+name+" -- sleep 1d")
	stored := storedIn.FindStringSubmatch(s.Stdout + s.Stderr)
	var auction struct {
		Took float64 `json:"total_ms"`
	}
	if err := json.Unmarshal([]byte(m.Types(ctx, "orch explain "+name+".0 -o json").Stdout), &auction); err != nil || stored == nil {
		l.b.Fatalf("%s ran as\n%s%s%v", name, s.Stdout, s.Stderr, err)
	}
	took, err := strconv.ParseFloat(stored[1], 64)
	must(l.b, err)
	l.note("ms/job-"+when, took)
	l.note("ms/auction-"+when, auction.Took)
	m.Must("orch rm -f " + name)
}

// death adds a node on machine c and kills its agent.
func (l *bulkLab) death(ctx context.Context, when string) {
	l.deaths++
	a, c, name := l.all[0], l.all[2], fmt.Sprintf("d%d", l.deaths)
	d := c.Shell(ctx,
		"echo $$ >/run/d; exec orch join 203.0.113.7 --name "+name+" --data-dir /var/lib/d --ports 7170 --drivers process --token-file -")
	d.Stdin = strings.NewReader(a.Types(ctx, "orch token").Stdout)
	must(l.b, d.Start())
	for _, m := range l.all {
		prints(m, ctx, "orch nodes --filter status=ready", 1, name+" ")
	}
	killed, err := strconv.ParseInt(strings.TrimSpace(c.Types(ctx, "date +%s%N; kill -KILL $(cat /run/d)").Stdout), 10, 64)
	must(l.b, err)
	_ = d.Wait() // it was killed
	for _, m := range l.all[:2] {
		var event struct {
			Time    time.Time
			Message string
		}
		eventually(m, ctx, fmt.Sprintf("orch events --since %d --filter type=node.failed -o ndjson", killed/1e9), func(s rig.Outcome) error {
			for line := range strings.Lines(s.Stdout) {
				if err := json.Unmarshal([]byte(line), &event); err != nil || strings.HasPrefix(event.Message, name+":") {
					return err
				}
			}
			return fmt.Errorf("%s has not failed yet", name)
		})
		l.note("ms/death-"+when, rig.Millis(event.Time.Sub(time.Unix(0, killed))))
	}
	a.Must("orch node rm " + name)
	c.Must("rm -r /var/lib/d")
}
