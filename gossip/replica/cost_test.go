package replica_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

var (
	costNodes  = flag.Int("cost.nodes", 20, "how many nodes TestJobsSpread runs")
	costJobs   = flag.Int("cost.jobs", 10, "how many jobs TestJobsSpread submits")
	costReport = flag.String("cost.report", "", "file to which TestJobsSpread writes its figures")
)

// How jobs are measured.
const (
	jobEvery   = 100 * time.Millisecond
	jobTasks   = 3
	startTime  = 300 * time.Millisecond // from the award of a task until it runs
	idleWindow = 10 * time.Second       // how long the idle cluster is measured
	jobsTail   = 4 * time.Second        // how long the cluster is measured after the last job
)

// BenchmarkJobTraffic gives clusters of 100 and 1,000 replicas in virtual time the records of a hundred jobs, ten a second, while
// anti-entropy runs. It reports the frames and bytes that a node sends for one job, less what it sends in the idle cluster: the mean
// (frames/job, B/job), the part of syncs in that (sync-B/job), and the busiest node (max-frames/job, max-B/job), also as multiples of those
// of 100 nodes. spread-ms and max-spread-ms are the median and the longest time until all nodes have a record.
//
// It leaves out auctions, which ask a fixed number of nodes; Serf; the overhead of libp2p and TCP; first syncs; and the times at which
// members were last heard, which a node sends once a minute whether there are jobs or not.
func BenchmarkJobTraffic(b *testing.B) {
	var hundred map[string]float64
	for _, nodes := range []int{100, 1000} {
		b.Run(fmt.Sprint("nodes=", nodes), func(b *testing.B) {
			var figures map[string]float64
			for b.Loop() { // in another process, since only a test can have virtual time
				report := filepath.Join(b.TempDir(), "figures.json")
				out, err := exec.CommandContext(b.Context(), os.Args[0], "-test.run=^TestJobsSpread$",
					fmt.Sprint("-cost.nodes=", nodes), "-cost.jobs=100", "-cost.report="+report).CombinedOutput()
				if err != nil {
					b.Fatalf("%v: %s", err, out)
				}
				testkit.Must(b, json.Unmarshal([]byte(testkit.Read(b, report)), &figures))
			}
			for unit, v := range figures {
				b.ReportMetric(v, unit)
				if what, ok := strings.CutSuffix(unit, "/job"); ok && hundred != nil {
					b.ReportMetric(v/hundred[unit], what+"-of-100")
				}
			}
			if nodes == 100 {
				hundred = figures
			}
		})
	}
}

// TestJobsSpread checks that the records of jobs reach all nodes, and measures that for BenchmarkJobTraffic.
func TestJobsSpread(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startJobCluster(t, *costNodes)
		time.Sleep(3 * time.Second) // until all nodes have begun to sync
		c.takeTraffic()
		time.Sleep(idleWindow)
		idle, began := c.takeTraffic(), time.Now()

		rng := rand.New(rand.NewPCG(1, 2))
		var jobs sync.WaitGroup
		for i := range *costJobs {
			nodes := rng.Perm(*costNodes)
			jobs.Go(func() { c.runJob(t, fmt.Sprint("job-", i), nodes[0], nodes[1], nodes[2:2+jobTasks]) })
			time.Sleep(jobEvery)
		}
		time.Sleep(jobsTail)
		busy, took := c.takeTraffic(), time.Since(began)
		jobs.Wait()

		c.mu.Lock()
		defer c.mu.Unlock()
		if got, want := len(c.spread), *costJobs*(1+jobTasks); got != want {
			t.Fatalf("%d records have reached all nodes, want %d", got, want)
		}
		figures := perJob(busy, idle, took, *costJobs)
		slices.Sort(c.spread)
		figures["spread-ms"], figures["max-spread-ms"] = 1000*c.spread[len(c.spread)/2].Seconds(), 1000*slices.Max(c.spread).Seconds()
		for _, unit := range slices.Sorted(maps.Keys(figures)) {
			t.Logf("%10.1f %s", figures[unit], unit)
		}
		if *costReport != "" {
			data, err := json.Marshal(figures)
			testkit.Must(t, err)
			testkit.Must(t, os.WriteFile(*costReport, data, 0o600))
		}
	})
}

// traffic is what one node has sent.
type traffic struct{ frames, bytes, syncBytes float64 }

// perJob returns the figures of one job by their units. busy is what each node has sent in the time took, and idle what it has sent in
// idleWindow without jobs.
func perJob(busy, idle []traffic, took time.Duration, jobs int) map[string]float64 {
	figures, n := map[string]float64{}, float64(len(busy))
	for unit, of := range map[string]func(traffic) float64{
		"frames": func(t traffic) float64 { return t.frames },
		"B":      func(t traffic) float64 { return t.bytes },
		"sync-B": func(t traffic) float64 { return t.syncBytes },
	} {
		var perSecond, sum, most float64
		for i := range busy {
			perSecond += of(idle[i]) / n / idleWindow.Seconds()
			sum, most = sum+of(busy[i]), max(most, of(busy[i]))
		}
		anyway := perSecond * took.Seconds()
		figures[unit+"/job"] = (sum/n - anyway) / float64(jobs)
		if unit != "sync-B" {
			figures["max-"+unit+"/job"], figures["idle-"+unit+"/s"] = (most-anyway)/float64(jobs), perSecond
		}
	}
	return figures
}

// jobCluster is a mesh whose nodes write the records of jobs as agents do.
type jobCluster struct {
	*mesh
	mu       sync.Mutex // guards the fields below
	traffic  []traffic  // by node
	awaiting map[string]peer.ID
	underway map[version]*progress
	spread   []time.Duration // how long each timed record took to reach all nodes
}

// version names one version of a record.
type version struct {
	key   string
	stamp gossip.Stamp
}

// progress says how far a record has spread.
type progress struct {
	written time.Time
	holders int
}

// startJobCluster starts n nodes, whose tables have a record of each member.
func startJobCluster(t *testing.T, n int) *jobCluster {
	c := &jobCluster{traffic: make([]traffic, n), awaiting: map[string]peer.ID{}, underway: map[version]*progress{}}
	c.mesh = newMesh(t, n, c.countFrame)
	var members replica.Batch
	for i, id := range c.ids {
		m := record.Member{
			ID: api.NodeID(id.String()), Name: fmt.Sprint("node-", i), Address: "192.0.2.1:7071", OS: "linux", Arch: "amd64",
			Stamp: c.writer(i).FirstStamp(uint64(time.Now().UnixMilli())),
		}
		members.Put = append(members.Put, encoded(t, m.Record))
	}
	path := tablePath(t)
	store, _, _ := openStore(t, path)
	store.Commit(members)
	testkit.Must(t, run(t, store.Run)()) // it writes the batch as it stops
	file := testkit.Read(t, path)
	c.start(t, func(_ int, cfg *replica.Config) {
		testkit.Write(t, cfg.Path, file)
		cfg.Rules, cfg.SyncEvery, cfg.OnChange, cfg.Awaiting = record.Rules(), 0, c.countHolder, c.awaits
	})
	return c
}

func encoded(t *testing.T, encode func(time.Time) (gossip.Record, error)) gossip.Record {
	r, err := encode(time.Now())
	if err != nil {
		t.Error(err)
	}
	return r
}

func (c *jobCluster) writer(node int) record.Writer {
	return record.Writer(c.ids[node].String() + ".0123456789abcdef")
}

func (c *jobCluster) countFrame(f frame) {
	c.mu.Lock()
	defer c.mu.Unlock()
	sum := &c.traffic[f.from]
	sum.frames++
	sum.bytes += float64(len(f.data))
	if f.protocol == replica.SyncProtocol {
		sum.syncBytes += float64(len(f.data))
	}
}

// takeTraffic returns what each node has sent since the last call.
func (c *jobCluster) takeTraffic() []traffic {
	c.mu.Lock()
	defer c.mu.Unlock()
	sent := slices.Clone(c.traffic)
	clear(c.traffic)
	return sent
}

// expect notes which node awaits the versions of a record, and begins to time this version.
func (c *jobCluster) expect(r gossip.Record, awaiting int, timed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.awaiting[r.Key] = c.ids[awaiting]
	if timed {
		c.underway[version{r.Key, r.Stamp}] = &progress{written: time.Now()}
	}
}

func (c *jobCluster) awaits(recs []gossip.Record) []peer.ID {
	c.mu.Lock()
	defer c.mu.Unlock()
	return []peer.ID{c.awaiting[recs[0].Key]}
}

func (c *jobCluster) countHolder(changed []gossip.Record, _ []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range changed {
		if p := c.underway[version{r.Key, r.Stamp}]; p != nil {
			p.holders++
			if p.holders == len(c.ids) {
				c.spread = append(c.spread, time.Since(p.written))
			}
		}
	}
}

// runJob writes the record of a job at the node entry, and has the coordinator award a task to each owner.
func (c *jobCluster) runJob(t *testing.T, name string, entry, coordinator int, owners []int) {
	j := &record.Job{Spec: api.NewJob(), UpdatedAt: time.Now().UTC(), Stamp: c.writer(entry).FirstStamp(uint64(time.Now().UnixMilli()))}
	j.Spec.Name, j.Spec.Replicas, j.Spec.Resources = name, len(owners), api.Resources{CPUs: 500, Memory: 256 << 20}
	j.Spec.Image, j.Spec.Digest = "registry.example/team/service:1.2.3", "sha256:"+strings.Repeat("0", 64)
	j.Rehash(nil)
	job := encoded(t, j.Record)
	c.expect(job, coordinator, true)
	if ack, err := c.nodes[entry].Replicate(t.Context(), 3, job); err != nil || ack.Disks != 3 {
		t.Errorf("%s: got %+v, %v, want 3 disks", name, ack, err)
	}
	time.Sleep(3 * latency) // call, bid and award
	var tasks sync.WaitGroup
	for slot, owner := range owners {
		a := &record.Assignment{
			Key: j.Slot(slot), State: api.Accepted, Hash: j.Hash, OwnedSinceEpoch: 1, AcceptedAt: time.Now(),
			AuctionID: "0123456789abcdef", Auctioneer: api.NodeID(c.ids[coordinator].String()),
			WinReason: "best of 18 bids, with fitness 0.87",
			Stamp:     gossip.Stamp{Major: 1, Mid: c.ids[owner].String(), Minor: 1, Writer: string(c.writer(owner))},
		}
		a.SetAuctionReason(reason.FromText("the slot was never placed"))
		tasks.Go(func() { c.runTask(t, job, a, entry, coordinator, owner) })
	}
	tasks.Wait()
}

// runTask has the owner accept and start a task. As in an auction, the award brings it the job, and its answer brings the slot to the
// coordinator.
func (c *jobCluster) runTask(t *testing.T, job gossip.Record, a *record.Assignment, entry, coordinator, owner int) {
	post := func(within time.Duration) gossip.Record {
		r := encoded(t, a.Record)
		c.expect(r, entry, a.State == api.Running) // "accepted" need not arrive, since the next version replaces it
		if _, err := c.nodes[owner].Post(within, r); err != nil {
			t.Errorf("%s: %v", r.Key, err)
		}
		return r
	}
	c.nodes[owner].ReceiveAsync(c.ids[coordinator], job)
	accepted := post(20 * time.Millisecond)
	time.Sleep(latency)
	c.nodes[coordinator].ReceiveAsync(c.ids[owner], job, accepted)
	time.Sleep(startTime)
	a.State, a.StartedAt, a.ContainerID, a.Stamp = api.Running, time.Now(), strings.Repeat("0", 64), c.writer(owner).NextStamp(a.Stamp)
	post(0)
}
