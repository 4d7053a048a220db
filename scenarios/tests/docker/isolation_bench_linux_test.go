package docker_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// BenchmarkIsolation switches one node between open and isolated in turns, and reports the medians of each state and their ratio:
//
//	start    from orch run until the program of a new container runs
//	first    from orch run until a new container has connected to a service by name, as its first act
//	connect  a lookup of a service, a connection, and its answer
func BenchmarkIsolation(b *testing.B) {
	ctx := b.Context()
	m := rig.NewNetwork(b).Machine("a", "203.0.113.1/24")
	rig.HaveImage(b, m.Host(), "tiny:1")
	m.Agent(ctx, "orch start")
	m.Must("orch run --pull never --name db --network back -l orch.internal-networks=back tiny:1 listen 5432")
	m.Must("orch run --pull never --name web --replicas 10 --network front,back tiny:1 sleep")
	took := map[string][]float64{} // in microseconds
	for round := range 16 {
		state, command := "open", "orch network open"
		if round%4 == 1 || round%4 == 2 { // in this order, a machine that gets slower favours neither
			state, command = "isolated", "orch network isolate --yes"
		}
		m.Must(command)
		for range 3 {
			took["start-"+state] = append(took["start-"+state], timeToReport(ctx, m, ""))
			took["first-"+state] = append(took["first-"+state], timeToReport(ctx, m, "get db:5432"))
		}
		var median float64
		_, err := fmt.Sscan(m.Types(ctx, "orch exec web.0 -- /tiny measure db:5432").Stdout, &median)
		must(b, err)
		took["connect-"+state] = append(took["connect-"+state], median)
	}
	report := func(name string) float64 {
		median := slices.Sorted(slices.Values(took[name]))[len(took[name])/2]
		b.ReportMetric(median, name+"-µs")
		return median
	}
	for _, what := range []string{"start", "first", "connect"} {
		b.ReportMetric(report(what+"-isolated")/report(what+"-open"), what+"-ratio")
	}
	b.ReportMetric(0, "ns/op")
}

// timeToReport returns the microseconds from orch run until a new container has done the steps and written a line.
func timeToReport(ctx context.Context, m *rig.Machine, steps string) float64 {
	began := time.Now()
	m.Must("orch run --pull never --name new --network front,back tiny:1 " + steps + " out done sleep")
	logs := "docker logs -t " + newTenant(m, ctx, "new").id + " | grep done"
	m.Shows(ctx, logs, "done")
	var stamp string
	_, err := fmt.Sscan(m.Types(ctx, logs).Stdout, &stamp)
	must(m.T, err)
	done, err := time.Parse(time.RFC3339Nano, stamp)
	must(m.T, err)
	m.Must("orch rm new")
	return float64(done.Sub(began).Microseconds())
}
