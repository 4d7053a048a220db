package core_test

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// jobDemands are the ways in which a job can rule out nodes. Add a line for each new requirement.
var jobDemands = []func(*api.Job){
	func(j *api.Job) { j.Driver = "other" },
	func(j *api.Job) { j.Privileged = true },
	func(j *api.Job) { j.CapAdd = []string{"SYS_ADMIN"} },
	func(j *api.Job) { j.HostNamespaces = []string{"pid"} },
	func(j *api.Job) { j.Volumes = []api.Volume{{Type: "bind", Source: "/srv", Target: "/srv"}} },
	func(j *api.Job) { j.Volumes = []api.Volume{nodetest.CIFS("nas", "secret")} },
	func(j *api.Job) { j.Constraints = append(j.Constraints, "node.hostname!=a") },
	func(j *api.Job) { j.Constraints = append(j.Constraints, "node.labels.rack==r1") },
	func(j *api.Job) { j.Constraints = append(j.Constraints, "node.platform.arch==arm64") },
}

// From a node's tags and member record alone, another node predicts whether and why it refuses a job.
func TestWhyCannotRunAgreesWithTheBid(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	rapid.Check(t, func(r *rapid.T) {
		oneOf := func(what string, values ...string) string { return rapid.SampledFrom(values).Draw(r, what) }
		table := gossip.NewTable(record.Rules())
		bidder := core.New(core.Config{
			ID: nodetest.There, Boot: "b2", OS: "linux", MaxStarts: 8, Fresh: true, Started: now,
			Name:     oneOf("name", "a", "b"),
			Arch:     oneOf("arch", "amd64", "arm64"),
			Labels:   map[string]string{"rack": oneOf("rack", "r1", "r2")},
			Drivers:  []string{"fake", oneOf("driver", "other", "process")},
			Allow:    rapid.SliceOfDistinct(rapid.SampledFrom(append(api.Allowances(), api.NoNetworkVolumes)), rapid.ID).Draw(r, "allow"),
			Capacity: api.Resources{CPUs: 8000, Memory: 8 << 30},
			Cluster:  nodetest.Cluster{Replica: table, Others: new([]members.Member)},
			Log:      testkit.Quiet(),
			Random:   func() float64 { return 0.5 },
		})
		bidder.Machine.SetContainers(nil, nil, now)
		nodetest.Tick(bidder, now)

		gossiped := []members.Member{{ID: string(nodetest.There), Boot: "b2", Status: members.Alive, Tags: bidder.Publisher.Tags()}}
		observer, observed, _ := nodetest.NewCoreOf(t, nodetest.Here, now, &gossiped)
		nodetest.Learn(t, observer, observed, bidder.World(now).Index.Members[nodetest.There], now)

		spec := api.NewJob()
		spec.Name, spec.Driver = "db", "fake"
		for _, i := range rapid.SliceOfN(rapid.IntRange(0, len(jobDemands)-1), 0, 3).Draw(r, "demands") {
			jobDemands[i](&spec)
		}

		want := ""
		call := bidding.Call{Wire: wire.MaxVersion, Job: spec, Incarnation: 1, Slots: []int{0}}
		if bid := bidder.Bidder.Bid(nodetest.Here, call, core.LocalFacts{}, now); bid.Refusal != nil {
			want = bid.Refusal.Reason
		}
		w := observer.World(now)
		if got := w.WhyCannotRun(w.Node(nodetest.There), &record.Job{Spec: spec}).String(); got != want {
			r.Errorf("got %q, want the bid's refusal %q", got, want)
		}
	})
}
