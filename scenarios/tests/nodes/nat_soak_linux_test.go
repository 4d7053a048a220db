package nodes_test

import (
	"cmp"
	"context"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// fullUplink is so slow that one TCP connection fills its queue in spite of the loss.
var fullUplink = lab.Uplink{RoundTrip: rig.LossyUplink.RoundTrip, Loss: rig.LossyUplink.Loss, Rate: 500_000, Queue: time.Second}

// BenchmarkNATSoak fails if a node behind NAT is taken for dead or a task moves, in a minute or in the time that make soak NAT=1 gives.
// For the last third, orch logs -f in each home follows a task in the other that writes more than the uplinks carry. It reports
// what arrives of each log, how often the commands have ended, and the round trip from a home to a server meanwhile.
func BenchmarkNATSoak(b *testing.B) {
	over := cmp.Or(*soakOver, time.Minute)
	cfg := lab.Config{Places: lab.Places(5)}
	if *soakLogs != "" {
		cfg.Flags = func(string) []string { return []string{"--log-level", "debug"} }
	}
	_, l := newNATLab(b, rig.LossyUplink, cfg)
	b.Cleanup(func() { copyLogs(b, l, *soakLogs) })
	ctx := rig.Deadline(b, 3*over+10*time.Minute)
	must(b, l.Start(ctx, 5))
	server, first, other := l.Nodes()[0], l.Nodes()[2], l.Nodes()[4]
	placeEvenly(ctx, b, l, server, rig.Sleeper("web", 10))
	before := rig.On(ctx, b, server, "web")
	var arrived, ended atomic.Int64
	var roundTrips []time.Duration
	var full time.Duration
	for b.Loop() {
		began := time.Now()
		must(b, lab.Pause(ctx, over*2/3))

		setUplinks(ctx, b, l, fullUplink)
		following, stop := context.WithTimeout(ctx, over/3)
		var followers sync.WaitGroup
		for from, to := range map[*lab.Node]*lab.Node{first: other, other: first} {
			job := rig.Sleeper("chatty-"+to.Name, 1)
			job.Constraints = []string{"node.hostname==" + to.Name}
			job.Command = []string{"sh", "-c", "while sleep 1; do head -c 100000 /dev/urandom | base64 -w 1000; done"}
			rig.Submit(ctx, b, server, job)
			followers.Go(func() { followLog(following, b, from, job.Name, &arrived, &ended) })
		}
		for lab.Pause(following, 2*time.Second) == nil {
			if took, err := lab.Connect(following, first, server); err == nil {
				roundTrips = append(roundTrips, took)
			}
		}
		stop()
		followers.Wait()
		full += over / 3

		rig.Remove(ctx, b, server, "chatty-"+first.Name)
		rig.Remove(ctx, b, server, "chatty-"+other.Name)
		setUplinks(ctx, b, l, rig.LossyUplink)
		if err := falseDeaths(ctx, l, began); err != nil {
			b.Error(err)
		}
	}
	rig.Settle(ctx, b, l, "web", 10, rig.Patience)
	if now := rig.On(ctx, b, server, "web"); !maps.Equal(now, before) {
		b.Errorf("the tasks of web by node: got %v, want %v", now, before)
	}
	if arrived.Load() == 0 || len(roundTrips) == 0 {
		b.Fatalf("%d bytes of logs and %d connections have passed the full uplinks, want some of each", arrived.Load(), len(roundTrips))
	}
	b.Logf("each log: %.0f kbit/s; orch logs -f has ended %d times; round trips: median %s, longest %s", // a failure hides the metrics
		float64(arrived.Load())*8/2/1000/full.Seconds(), ended.Load(), rig.Median(roundTrips), slices.Max(roundTrips))
	b.ReportMetric(float64(arrived.Load())*8/2/1000/full.Seconds(), "log-kbit/s")
	b.ReportMetric(float64(ended.Load()), "logs-ended")
	reportTimes(b, "round-trip", roundTrips)
}

// followLog runs orch logs -f at n until ctx ends, and starts it again if it ends before. It counts the bytes and those ends.
func followLog(ctx context.Context, b *testing.B, n *lab.Node, job string, arrived, ended *atomic.Int64) {
	binary, err := rig.OrchBinary()
	if err != nil {
		b.Error(err)
		return
	}
	for lab.Pause(ctx, 2*time.Second) == nil { // the job has to get there first
		cmd := exec.CommandContext(ctx, binary, "logs", "-f", "--api", n.APIAddr(), job)
		cmd.Stdout, cmd.Stderr = byteCounter{arrived}, b.Output()
		if err := cmd.Run(); ctx.Err() == nil {
			b.Logf("orch logs -f at %s has ended: %v", n.Name, err)
			ended.Add(1)
		}
	}
}

// A byteCounter counts what is written to it.
type byteCounter struct{ n *atomic.Int64 }

func (c byteCounter) Write(p []byte) (int, error) {
	c.n.Add(int64(len(p)))
	return len(p), nil
}

// copyLogs copies the logs of agents, if there is a directory for them.
func copyLogs(b *testing.B, l *lab.Lab, dir string) {
	if dir == "" {
		return
	}
	must(b, os.MkdirAll(dir, 0o700))
	for _, n := range l.Nodes() {
		testkit.Write(b, filepath.Join(dir, n.Name+".log"), testkit.Read(b, n.LogFile()))
	}
}
