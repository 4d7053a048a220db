package docker_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// BenchmarkNATStream has a container at home read from one on the server, and from one in another home through the server. It
// reports the median speeds and their ratio. The links have no delay and no limit, so the processors set the speed.
func BenchmarkNATStream(b *testing.B) {
	ctx := rig.Deadline(b, 10*rig.Patience)
	h := newTwoHomes(ctx, b, lab.Uplink{})
	for _, m := range []*rig.Machine{h.server, h.a, h.b} {
		rig.HaveImage(b, m.Host(), "tiny:1")
	}
	for _, m := range []*rig.Machine{h.server, h.b} {
		m.Must(fmt.Sprintf("orch run --name pour-%[1]s --constraint node.hostname==%[1]s tiny:1 pour 80", m.Name))
	}
	h.a.Must("orch run --name take --constraint node.hostname==a tiny:1 sleep")
	prints(h.a, ctx, "orch services | grep pour-", 2, "1/1")
	speed := func(from *rig.Machine) float64 {
		mbit, err := strconv.ParseFloat(strings.TrimSpace(h.a.Types(ctx, "orch exec take -- /tiny take pour-"+from.Name+":80").Stdout), 64)
		must(b, err)
		return mbit
	}
	var straight, relayed []float64
	for b.Loop() {
		for range rig.NATRounds {
			straight, relayed = append(straight, speed(h.server)), append(relayed, speed(h.b))
		}
	}
	b.ReportMetric(rig.Median(straight), "direct-Mbit/s")
	b.ReportMetric(rig.Median(relayed), "relayed-Mbit/s")
	b.ReportMetric(rig.Median(relayed)/rig.Median(straight), "relayed/direct")
}
