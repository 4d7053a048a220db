package scenarios_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

// BenchmarkServices measures connections from a container on machine a to services: directly to the address of
// a container there, by name to a task there, and by name to a task on machine b. It reports the time to
// connect and get an answer (us/p50 and us/p99), the speed of one stream, and the CPU time that both agents take
// for each Gbit of it.
func BenchmarkServices(b *testing.B) {
	ctx := deadline(b, 10*patience)
	net := newNetwork(b)
	here, there := net.machine("a", "203.0.113.7/24"), net.machine("b", "203.0.113.8/24")
	for _, m := range []*machine{here, there} {
		haveImage(b, m.Host(), "tiny:1")
	}
	here.agent(ctx, "orch start")
	there.agent(ctx, "orch join 203.0.113.7 --token-file -", here.types(ctx, "orch token").stdout)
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
	cpu := func() (seconds float64) {
		for _, m := range []*machine{here, there} {
			s := m.types(ctx, "cut -d' ' -f14,15 /proc/$(cat /run/agent)/stat")
			var user, system float64
			_, err := fmt.Sscan(s.stdout, &user, &system)
			must(b, err)
			seconds += (user + system) / 100 // the kernel counts in hundredths
		}
		return seconds
	}
	for _, way := range []struct{ name, answers, pours string }{
		{"direct", addressOf("answer-a"), addressOf("pour-a")}, {"same", "answer-a", "pour-a"}, {"other", "answer-b", "pour-b"},
	} {
		b.Run(way.name, func(b *testing.B) {
			for b.Loop() {
				took := says("orch exec client.0 /tiny measure " + way.answers + ":80")
				before := cpu()
				speed := says("orch exec client.0 /tiny take " + way.pours + ":80")[0]
				used := cpu() - before
				b.ReportMetric(took[0], "us/p50")
				b.ReportMetric(took[1], "us/p99")
				b.ReportMetric(speed, "Mbit/s")
				b.ReportMetric(used/(speed*3/1000), "cpu-s/Gbit")
			}
		})
	}
}
