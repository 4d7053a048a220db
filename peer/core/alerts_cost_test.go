package core_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// BenchmarkAlerts5000 reports which part of a core alerts take on a node, at 200 nodes and 5,000 jobs. With a table of that size, package
// alerting looks at its machine every five seconds, and makes the list at most as often, however many ask. In the second case, 1,000 jobs
// fit nowhere, 20 nodes are dead, and the disks of all are nearly full.
func BenchmarkAlerts5000(b *testing.B) {
	const every = 5 * time.Second
	for name, c := range map[string]struct{ waiting, dead, want int }{"well": {}, "troubled": {1000, 20, 1220}} {
		b.Run(name, func(b *testing.B) {
			f := newFleet(b, 200, 5000, c.waiting)
			in := alerts.Input{Reports: map[api.NodeID][]alerts.Condition{}}
			for i := range f.nodes {
				n, d := &f.nodes[i], world.Disk{Free: 50 << 30, Size: 100 << 30}
				if i >= len(f.nodes)-c.dead {
					n.Status = members.Failed
				}
				if c.dead > 0 {
					d.Free = 1 << 30
				}
				in.Reports[api.NodeID(n.ID)] = alerts.DiskLow(alerts.DataDisk, d, nil)
			}
			f.now = f.now.Add(time.Minute)
			var links alerts.Links
			before := testkit.CPUTime(b)
			for b.Loop() {
				w := f.World(f.now)
				links.Observe(w, func(api.NodeID) bool { return true })
				alerts.VariedSince(w, time.Time{})
				alerts.ImagesToSearch(w, "fake")
				in.World = f.World(f.now)
				in.Before = alerts.List(in)
			}
			b.ReportMetric(100*(testkit.CPUTime(b)-before).Seconds()/float64(b.N)/every.Seconds(), "%core")
			if got := len(in.Before) - 1; got != c.want { // every fleet has the job web, which is never placed
				b.Errorf("there are %d alerts, want %d", got, c.want)
			}
		})
	}
}
