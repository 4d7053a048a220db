package scenarios_test

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
)

// BenchmarkServices measures connections from a container on machine a to services: directly to the address of
// a container there, by name to a task there, and by name to a task on machine b. It reports the time to
// connect and get an answer (us/p50 and us/p99), also without looking up the name, the speed of one stream, and the
// CPU time that both agents take for each Gbit of it.
func BenchmarkServices(b *testing.B) {
	ctx := deadline(b, 10*patience)
	here, there := twoMachines(ctx, b)
	for _, node := range []string{"a", "b"} {
		on := " --constraint node.hostname==" + node + " tiny:1 "
		here.must("orch run --name answer-" + node + on + "listen 80")
		here.must("orch run --name pour-" + node + on + "pour 80")
	}
	here.must("orch run --name client --constraint node.hostname==a tiny:1 sleep")
	here.prints(ctx, "orch services", 4, "1/1")
	says := func(line string) []float64 {
		b.Helper()
		s := here.types(ctx, line)
		var out []float64
		for _, word := range strings.Fields(s.stdout) {
			n, err := strconv.ParseFloat(word, 64)
			must(b, err)
			out = append(out, n)
		}
		if s.code != 0 || len(out) == 0 {
			b.Fatalf("%s: %s%s", line, s.stdout, s.stderr)
		}
		return out
	}
	addressOf := func(job string) string {
		return strings.TrimSpace(here.types(ctx,
			"docker inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' $(docker ps -q --filter label=orch.job="+
				job+")").stdout)
	}
	for _, way := range []struct{ name, answers, pours string }{
		{"direct", addressOf("answer-a"), addressOf("pour-a")}, {"same", "answer-a", "pour-a"}, {"other", "answer-b", "pour-b"},
	} {
		b.Run(way.name, func(b *testing.B) {
			for b.Loop() {
				took := says("orch exec client.0 /tiny measure " + way.answers + ":80")
				address := strings.Fields(here.types(ctx, "orch exec client.0 /tiny lookup "+way.answers).stdout)[1]
				b.ReportMetric(says("orch exec client.0 /tiny measure " + address + ":80")[0], "us/p50-no-dns")
				before := cpuSeconds(ctx, "/run/agent", here, there)
				speed := says("orch exec client.0 /tiny take " + way.pours + ":80")[0]
				used := cpuSeconds(ctx, "/run/agent", here, there) - before
				b.ReportMetric(took[0], "us/p50")
				b.ReportMetric(took[1], "us/p99")
				b.ReportMetric(speed, "Mbit/s")
				b.ReportMetric(used/(speed*3/1000), "cpu-s/Gbit")
			}
		})
	}
}

// cpuSeconds returns the CPU time so far of the processes whose IDs are in that file on these machines.
func cpuSeconds(ctx context.Context, pidFile string, on ...*machine) (seconds float64) {
	for _, m := range on {
		s := m.types(ctx, "cut -d' ' -f14,15 /proc/$(cat "+pidFile+")/stat")
		var user, system float64
		_, err := fmt.Sscan(s.stdout, &user, &system)
		must(m.t, err)
		seconds += (user + system) / 100 // the kernel counts in hundredths
	}
	return seconds
}
