package nodes_test

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// A pauseCost is what one pause of one node has caused.
type pauseCost struct {
	declaredDead bool
	duplicated   map[string]bool // the jobs that got another instance of a task
	stopped      int             // original tasks
	overlap      time.Duration   // for how long after the pause a duplicate still ran
	clientWait   time.Duration   // for the response to a request that was sent as the pause began
	reconnected  bool            // the client's connection was reset
}

// BenchmarkPause measures what one pause of a node's agent and link costs. Counts are sums over plugRounds pauses, and times are maxima.
func BenchmarkPause(b *testing.B) {
	for _, nodes := range []int{2, 3, 10} {
		for _, seconds := range []int{1, 3, 5, 10, 30} {
			b.Run(fmt.Sprintf("nodes=%d/%ds", nodes, seconds), func(b *testing.B) {
				costs := inNewClusters(b, nodes, lab.Config{}, func(ctx context.Context, l *lab.Lab) pauseCost {
					return measurePause(ctx, b, l, time.Duration(seconds)*time.Second)
				})

				metrics := map[string]float64{"deaths": 0, "reconnects": 0}
				for _, cost := range costs {
					if cost.declaredDead {
						metrics["deaths"]++
					}
					if cost.reconnected {
						metrics["reconnects"]++
					}
					for job := range cost.duplicated {
						metrics[job+"-twice"]++
					}
					metrics["originals-stopped"] += float64(cost.stopped)
					metrics["overlap-s"] = max(metrics["overlap-s"], cost.overlap.Seconds())
					metrics["client-wait-s"] = max(metrics["client-wait-s"], cost.clientWait.Seconds())
				}
				for unit, value := range metrics {
					b.ReportMetric(value, unit)
				}
			})
		}
	}
}

// measurePause pauses a node that runs a replica, a single worker, two kinds of batch tasks, and a server that cannot move.
func measurePause(ctx context.Context, b *testing.B, l *lab.Lab, length time.Duration) pauseCost {
	const aftermath = 10 * time.Second

	for i, n := range l.Nodes() {
		rig.Remove(ctx, b, n, fmt.Sprint("first-", i)) // see rig.AwaitActing
	}
	victim := placeWorker(ctx, b, l)
	placeOnePerNode(ctx, b, l, smallSleeper("replica", len(l.Nodes())))
	for name, policy := range map[string]string{"batch": "on-failure", "once": "no"} {
		job := smallSleeper(name, len(l.Nodes()))
		job.Type = api.BatchJob
		job.Restart.Policy = policy
		rig.Place(ctx, b, l, victim, job, rig.Patience)
	}
	address := echoThrough(ctx, b, l, rig.Others(l, victim)[0], victim)
	conn := awaitEcho(ctx, b, address, rig.Patience)

	calmDown(ctx, b)
	originals, err := l.Instances(ctx)
	must(b, err)

	began := time.Now()
	resume := stall(ctx, b, l, victim)
	cost := pauseCost{duplicated: map[string]bool{}}

	// Like a connection pool, the client waits on its open connection, and opens others once that is reset.
	var client sync.WaitGroup
	client.Go(func() {
		err := echoOn(conn, rig.Patience+length)
		cost.reconnected = err != nil
		for err != nil && lab.Pause(ctx, 100*time.Millisecond) == nil {
			if next, dialErr := net.Dial("tcp", address); dialErr == nil {
				err = echoOn(next, time.Second)
				_ = next.Close()
			}
		}
		cost.clientWait = time.Since(began)
	})

	// The process table shows what runs, whatever the nodes believe.
	watchUntil := func(end time.Time) {
		for time.Now().Before(end) {
			running, err := l.Instances(ctx)
			must(b, err)
			cost.stopped = len(instancesBeyond(originals, running))
			for _, duplicate := range instancesBeyond(running, originals) {
				job, _, _ := strings.Cut(duplicate.Task, ".")
				cost.duplicated[job] = true
				cost.overlap = max(0, time.Since(began)-length)
			}
			must(b, lab.Pause(ctx, min(200*time.Millisecond, time.Until(end))))
		}
	}
	watchUntil(began.Add(length))
	resume()
	watchUntil(began.Add(length + aftermath))
	client.Wait()

	cost.declaredDead = slices.ContainsFunc(l.Nodes(), func(n *lab.Node) bool { return countEvents(ctx, b, n, api.EventNodeFailed) > 0 })
	return cost
}

// instancesBeyond returns those of all instances that are not among the known ones.
func instancesBeyond(all, known []lab.Instance) []lab.Instance {
	return slices.DeleteFunc(slices.Clone(all), func(one lab.Instance) bool {
		return slices.ContainsFunc(known, func(other lab.Instance) bool { return other.Dir == one.Dir })
	})
}
