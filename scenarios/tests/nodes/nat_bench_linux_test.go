package nodes_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// reportTimes reports the median and the longest of some times.
func reportTimes(b *testing.B, what string, times []time.Duration) {
	b.Helper()
	b.ReportMetric(rig.Median(times).Seconds(), what+"-p50-s")
	b.ReportMetric(slices.Max(times).Seconds(), what+"-max-s")
}

// BenchmarkNATJoin reports how long machines behind NAT take to join two servers, from the start of the agent until it is ready
// (join) and until all nodes are connected with it (connected). Homes have 80 ms of round trip and 1 % loss, here and below.
func BenchmarkNATJoin(b *testing.B) {
	var joined, connected []time.Duration
	for b.Loop() {
		ctx, l := newNATLab(b, rig.LossyUplink, lab.Config{Places: lab.Places(2 + rig.NATRounds)})
		must(b, l.Start(ctx, 2))
		token, err := l.TokenFile(ctx)
		must(b, err)
		for range rig.NATRounds {
			n, began := addStopped(ctx, b, l), time.Now()
			must(b, n.Join(ctx, l.Nodes()[0], token))
			joined = append(joined, time.Since(began))
			must(b, l.AwaitReady(ctx))
			connected = append(connected, time.Since(began))
		}
		must(b, l.PowerCut(ctx))
	}
	reportTimes(b, "join", joined)
	reportTimes(b, "connected", connected)
}

// BenchmarkNATDeath reports how long after a machine behind NAT has lost power the first node knows it, and the last one.
func BenchmarkNATDeath(b *testing.B) {
	ctx, l := startNATBench(b)
	var first, last []time.Duration
	for b.Loop() {
		for i := range rig.NATRounds {
			victim := l.Nodes()[2+i%3]
			silence(ctx, b, l, victim)
			began := time.Now()
			must(b, l.KillHost(ctx, victim))
			awaitFailed(ctx, b, l, victim)
			var noticed []time.Duration
			failed := api.EventFilter{Since: began, Node: victim.Name, Types: []api.EventType{api.EventNodeFailed}, Limit: 1}
			for _, n := range l.Alive() {
				must(b, n.Service().Events(ctx, failed, func(e api.Event) error {
					noticed = append(noticed, e.Seen.Sub(began))
					return nil
				}))
			}
			if len(noticed) == 0 {
				b.Fatalf("no node has an event of the death of %s", victim.Name)
			}
			first, last = append(first, slices.Min(noticed)), append(last, slices.Max(noticed))
			must(b, l.Mend(ctx))
			rig.BringBack(ctx, b, l, victim)
		}
	}
	reportTimes(b, "first", first)
	reportTimes(b, "last", last)
}

// BenchmarkNATOutage reports how long after a fault one home gets the log of a task in the other again: when their relay is killed, when
// it loses power, and when a home gets another address. It also counts the faults after which a living node was taken for dead.
func BenchmarkNATOutage(b *testing.B) {
	for _, fault := range []string{"relay-killed", "relay-silent", "address-changed"} {
		b.Run(fault, func(b *testing.B) {
			ctx, l := startNATBench(b)
			from, to := l.Nodes()[2], l.Nodes()[4]
			job := greeter(ctx, b, l, to)
			var outages []time.Duration
			deaths := 0
			for b.Loop() {
				for i := range rig.NATRounds {
					lost := []*lab.Node{relayOf(ctx, b, l, from, to)}
					awaitTraffic(ctx, b, l, from, job)
					if fault == "relay-silent" {
						silence(ctx, b, l, lost[0])
					}
					began := time.Now()
					if fault == "address-changed" {
						lost = nil
						must(b, l.Home([]lab.Place{lab.Home2, lab.Home1}[i%2]).ChangeAddr(ctx))
					} else {
						must(b, l.KillHost(ctx, lost[0]))
					}
					outages = append(outages, firstLog(ctx, b, from, job).Sub(began))
					must(b, lab.Pause(ctx, deathTime))
					if err := falseDeaths(ctx, l, began, lost...); err != nil {
						b.Log(err)
						deaths++
					}
					must(b, l.Mend(ctx))
					rig.BringBack(ctx, b, l, lost...)
				}
			}
			reportTimes(b, "outage", outages)
			b.ReportMetric(float64(deaths), "false-deaths")
		})
	}
}

// BenchmarkNATNewAddress reports how long after a home has got another address a server reaches a task there again. Logs take the same data
// connection as the clients of a service. The router is the strict one, behind which only silence shows the change.
func BenchmarkNATNewAddress(b *testing.B) {
	ctx, l := newNATLab(b, rig.LossyUplink, lab.Config{Places: []lab.Place{lab.Public, lab.Home2}})
	must(b, l.Start(ctx, 2))
	ctx = rig.Deadline(b, time.Hour)
	server, job := l.Nodes()[0], greeter(ctx, b, l, l.Nodes()[1])
	var outages []time.Duration
	for b.Loop() {
		for range rig.NATRounds {
			must(b, lab.Pause(ctx, deathTime/2))
			awaitTraffic(ctx, b, l, server, job)
			must(b, l.Home(lab.Home2).ChangeAddr(ctx))
			began := time.Now()
			outages = append(outages, firstLog(ctx, b, server, job).Sub(began))
		}
	}
	reportTimes(b, "outage", outages)
}

// startNATBench starts two servers and three machines in two homes.
func startNATBench(b *testing.B) (context.Context, *lab.Lab) {
	b.Helper()
	ctx, l := newNATLab(b, rig.LossyUplink, lab.Config{Places: lab.Places(5)})
	must(b, l.Start(ctx, 5))
	return rig.Deadline(b, time.Hour), l
}

// firstLog returns when n first got the log of a job of greeter. Requests overlap, since one on a dead connection may wait for long.
func firstLog(ctx context.Context, b *testing.B, n *lab.Node, job string) time.Time {
	b.Helper()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	got, tick := make(chan time.Time, 1), time.NewTicker(200*time.Millisecond)
	defer tick.Stop()
	for {
		go n.Service().Logs(ctx, []string{job + ".0"}, api.LogOptions{Tail: 1}, func(line api.LogLine) error { // most fail
			if line.Line == "hello" {
				select {
				case got <- time.Now():
				default:
				}
			}
			return nil
		})
		select {
		case at := <-got:
			return at
		case <-ctx.Done():
			b.Fatalf("%s gets no log of %s: %v", n.Name, job, ctx.Err())
		case <-tick.C:
		}
	}
}
