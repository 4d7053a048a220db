package docker_test

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// BenchmarkServices measures connections from a container on machine a to services: directly to the address of
// a container there, by name to a task there, and by name to a task on machine b. It reports the time to
// connect and get an answer (us/p50 and us/p99), also without looking up the name, the speed of one stream, and the
// CPU time that both agents take for each Gbit of it.
func BenchmarkServices(b *testing.B) {
	ctx := rig.Deadline(b, 10*rig.Patience)
	here, there := twoMachines(ctx, b)
	for _, node := range []string{"a", "b"} {
		on := " --constraint node.hostname==" + node + " tiny:1 "
		here.Must("orch run --name answer-" + node + on + "listen 80")
		here.Must("orch run --name pour-" + node + on + "pour 80")
	}
	here.Must("orch run --name client --constraint node.hostname==a tiny:1 sleep")
	prints(here, ctx, "orch services", 4, "1/1")
	says := func(line string) []float64 {
		b.Helper()
		s := here.Types(ctx, line)
		var out []float64
		for word := range strings.FieldsSeq(s.Stdout) {
			n, err := strconv.ParseFloat(word, 64)
			must(b, err)
			out = append(out, n)
		}
		if s.Code != 0 || len(out) == 0 {
			b.Fatalf("%s: %s%s", line, s.Stdout, s.Stderr)
		}
		return out
	}
	addressOf := func(job string) string {
		return strings.TrimSpace(here.Types(ctx,
			"docker inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' $(docker ps -q --filter label=orch.job="+
				job+")").Stdout)
	}
	for _, way := range []struct{ name, answers, pours string }{
		{"direct", addressOf("answer-a"), addressOf("pour-a")}, {"same", "answer-a", "pour-a"}, {"other", "answer-b", "pour-b"},
	} {
		b.Run(way.name, func(b *testing.B) {
			for b.Loop() {
				took := says("orch exec client.0 /tiny measure " + way.answers + ":80")
				address := strings.Fields(here.Types(ctx, "orch exec client.0 /tiny lookup "+way.answers).Stdout)[1]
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
func cpuSeconds(ctx context.Context, pidFile string, on ...*rig.Machine) (seconds float64) {
	for _, m := range on {
		s := m.Types(ctx, "cut -d' ' -f14,15 /proc/$(cat "+pidFile+")/stat")
		var user, system float64
		_, err := fmt.Sscan(s.Stdout, &user, &system)
		must(m.T, err)
		seconds += (user + system) / 100 // the kernel counts in hundredths
	}
	return seconds
}
