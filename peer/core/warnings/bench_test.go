package warnings_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/warnings"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// BenchmarkWarnings checks one write in an isolated cluster with 50 nodes and 5,000 jobs. Of these, 1,000 are in projects of ten, with
// a volume, a network and a path each. The paths are below five guarded domains.
func BenchmarkWarnings(b *testing.B) {
	f := nodetest.NewFleet(b, 50, 4000, 0)
	for i := range 1000 {
		job := api.NewJob()
		job.Name, job.Image = fmt.Sprint("web-", i), "app:1"
		job.Labels = map[string]string{api.LabelProject: fmt.Sprint("p", i%5, "x", i/50), api.LabelNetworks: fmt.Sprint("net", i/10)}
		job.Volumes = []api.Volume{{Type: "volume", Source: job.Name, Target: "/data"}}
		job.Domains = []api.Domain{{Name: fmt.Sprintf("d%d.lan", i%5), Path: "/" + job.Name, Allow: "10.0.0.0/8"}}

		stored := *f.Table.Job("job-0")
		stored.Spec = job.Spec()
		nodetest.Learn(b, f.Core, f.Replica, &stored, f.Now)
	}
	view := func() *world.World {
		w := f.World(f.Now)
		w.Index.Isolation.Isolated = true
		return w
	}

	old := f.Table.Job("web-0")
	for name, edit := range map[string]func(*api.Job){
		"image":    func(j *api.Job) { j.Image = "app:2" },
		"replicas": func(j *api.Job) { j.Replicas = 3 },
		"volume":   func(j *api.Job) { j.Volumes = []api.Volume{{Type: "volume", Source: "other", Target: "/data"}} },
		"guard":    func(j *api.Job) { j.Domains = []api.Domain{{Name: "d0.lan", Path: "/web-0"}} },
		"network": func(j *api.Job) {
			j.Labels = map[string]string{api.LabelProject: j.Project(), api.LabelNetworks: "net1"}
		},
	} {
		next := *old
		edit(&next.Spec)
		b.Run(name, func(b *testing.B) {
			var found []api.Warning
			before := testkit.CPUTime(b)
			for b.Loop() {
				found, _ = warnings.Write{Old: old, Next: &next, Sent: &next.Spec, World: sync.OnceValue(view)}.Check(api.WriteOptions{})
			}
			b.ReportMetric(float64((testkit.CPUTime(b)-before).Microseconds())/float64(b.N), "cpu-µs/op")
			b.ReportMetric(float64(len(found)), "warnings")
		})
	}
}
