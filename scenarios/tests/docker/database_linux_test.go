package docker_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/client"
	"github.com/docker/docker/pkg/stdcopy"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/volumetest"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// oneGB has Postgres work on 1 GB with pgbench, and write a row of its own 50 times a second.
var oneGB = map[string]string{"SCALE": "65", "REST": "0.5"}

// BenchmarkDataMove moves a Postgres of 1 GB under load from one machine to the other. Each fifth time, the other machine has
// none of the data; otherwise it has what the task left there. No acknowledged row may be missing. Down is the time from the last
// row on the one machine to the first on the other.
func BenchmarkDataMove(b *testing.B) {
	ctx, db := startDatabase(b, 2, volumetest.Postgres, func(j *api.Job) { j.Env = oneGB })
	var down []time.Duration
	for b.Loop() {
		before, to := db.attempt(ctx, 0), db.other()
		if len(down)%5 == 4 {
			db.removeUnused(ctx)
		}
		began := time.Now()
		_, err := to.Service().MoveTask(ctx, "db.0", api.Moving{Node: to.Name})
		must(b, err)
		after := db.attempt(ctx, before.Epoch)
		old, next := db.rows(ctx, before), db.rows(ctx, after)
		if last := old.found + len(old.safe); after.Node != to.ID() || next.found < last || next.found > last+1 {
			b.Fatalf("%d rows were acknowledged, and %s has found %d", last, after.NodeName, next.found)
		}
		down = append(down, next.safe[0].Sub(old.safe[len(old.safe)-1]))
		fmt.Fprintf(b.Output(), "move %d: %d rows, down for %s of %s\n", len(down), next.found, down[len(down)-1], time.Since(began))
	}
	b.ReportMetric(rig.Median(down).Seconds(), "down-s")
	b.ReportMetric(slices.Max(down).Seconds(), "longest-s")
}

// BenchmarkDataAge keeps a copy of a Postgres of 1 GB under load, for a minute each time. It reports how old the copy is at most in
// 99 % of the time, and the share of a core that each agent takes beyond what it took without the copy.
func BenchmarkDataAge(b *testing.B) {
	ctx, db := startDatabase(b, 2, volumetest.Postgres, func(j *api.Job) { j.Env = oneGB })
	db.attempt(ctx, 0)
	shares := db.cpuShares()
	must(b, lab.Pause(ctx, 30*time.Second))
	idle := shares()
	if out, err := db.lab.Orch(ctx, "update", "db", "--copies", "1", "--api", db.primary.APIAddr()); err != nil || out.Code != 0 {
		b.Fatalf("orch update: %+v, %v", out, err)
	}
	db.awaitCopies(ctx, 1, time.Now())
	must(b, lab.Pause(ctx, 30*time.Second)) // so that each minute has one whole update
	shares = db.cpuShares()
	var ages []time.Duration
	for b.Loop() {
		for range 12 { // more questions would count as the work of the agents
			moments, err := db.copies(ctx)
			if err != nil || len(moments) != 1 {
				b.Fatalf("the copies show %v: %v", moments, err)
			}
			must(b, lab.Pause(ctx, 5*time.Second))
			ages = append(ages, time.Since(moments[0])) // at most, until now
		}
	}
	slices.Sort(ages)
	b.ReportMetric(ages[(99*len(ages)-1)/100].Seconds(), "age-p99-s")
	busy := shares()
	b.ReportMetric(idle[0], "idle-%cpu")
	b.ReportMetric(busy[0]-idle[0], "home-%cpu")
	b.ReportMetric(busy[1]-idle[1], "copy-%cpu")
}

// cpuShares returns a function that says how much of a core the agents of the primary and of the other node have taken since, in percent.
func (db *database) cpuShares() func() [2]float64 {
	used := func(n *lab.Node) time.Duration { return rig.Usage(db.b, []int{n.PID()}).CPU }
	began, primary, other := time.Now(), used(db.primary), used(db.other())
	return func() [2]float64 {
		whole := time.Since(began).Seconds() / 100
		return [2]float64{(used(db.primary) - primary).Seconds() / whole, (used(db.other()) - other).Seconds() / whole}
	}
}

// BenchmarkDataLoss kills the machine of a program that writes, at a random moment. The program has to come back by itself with all
// rows that were acknowledged before the moment that orch ps names, without a gap or damage. Then the machine starts again. It
// reports how long after --failover-after the task runs at the latest, and how long until the program has recovered and writes.
func BenchmarkDataLoss(b *testing.B) {
	const every, after = 10 * time.Second, time.Minute
	run := func(name string, p volumetest.Program, env map[string]string) {
		b.Run(name, func(b *testing.B) {
			ctx, db := startDatabase(b, 3, p, func(j *api.Job) {
				j.Env, j.Copies, j.CopyEvery, j.FailoverAfter = env, 2, api.Duration(every), api.Duration(after)
			})
			var ran, wrote []time.Duration
			for b.Loop() {
				runs, writes := db.lose(ctx, rand.N(every))
				ran, wrote = append(ran, runs-after), append(wrote, writes-after)
			}
			b.ReportMetric(slices.Max(ran).Seconds(), "runs-max-s")
			b.ReportMetric(rig.Median(wrote).Seconds(), "writes-s")
			b.ReportMetric(slices.Max(wrote).Seconds(), "writes-max-s")
		})
	}
	for _, p := range volumetest.Programs {
		run(p.Name, p, map[string]string{"REST": "0.3"})
	}
	run("1GB", volumetest.Postgres, oneGB)
}

// lose kills the machine of the task a while after its copies have got new rows. It returns how long it took until the task ran
// again, and until it wrote.
func (db *database) lose(ctx context.Context, wait time.Duration) (runs, writes time.Duration) {
	b := db.b
	before := db.attempt(ctx, 0)
	primary := db.primary
	db.awaitCopies(ctx, 2, db.rows(ctx, before).safe[0])
	db.removeUnused(ctx)
	must(b, lab.Pause(ctx, wait))
	died := time.Now()
	must(b, db.lab.KillHost(ctx, primary))
	after := db.attempt(ctx, before.Epoch)
	moment, ok := copyMoment(after)
	if !ok {
		b.Fatalf("the task does not say of which moment its data are: %q", after.Reason)
	}
	old, next := db.rows(ctx, before), db.rows(ctx, after)
	early, _ := slices.BinarySearchFunc(old.safe, moment, time.Time.Compare)
	least, most := old.found+early, old.found+len(old.safe)+1
	if next.found < least || next.found > most {
		b.Fatalf("the copy of %s has %d rows, want %d to %d", moment, next.found, least, most)
	}
	runs, writes = after.StartedAt.Sub(died), next.safe[0].Sub(died)
	fmt.Fprintf(b.Output(), "loss of %s: %d rows of %d, %d promised; runs after %s, writes after %s\n",
		primary.Name, next.found, most-1, least, runs, writes)
	must(b, db.lab.Restart(ctx, primary))
	return runs, writes
}

// database is a lab with the job db, whose nodes each have an engine.
type database struct {
	b       *testing.B
	lab     *lab.Lab
	engines map[string]*client.Client // by the name of the node
	primary *lab.Node                 // of the last attempt that was waited for
}

// startDatabase starts nodes, and a job with the program and a named volume. The context has no time limit.
func startDatabase(b *testing.B, nodes int, p volumetest.Program, set func(*api.Job)) (context.Context, *database) {
	p.Need(b)
	ctx, db, hosts := b.Context(), &database{b: b, engines: map[string]*client.Client{}}, map[string]string{}
	for i := range nodes {
		name, s := fmt.Sprint("n", i+1), dockertest.NewSecond(b, dockertest.SecondConfig{})
		db.engines[name], hosts[name] = s.Client(), s.Host()
		image, err := dockertest.Client(b).ImageSave(ctx, []string{p.Image})
		must(b, err)
		loaded, err := s.Client().ImageLoad(ctx, image)
		must(b, err)
		_, err = io.Copy(io.Discard, loaded.Body)
		must(b, errors.Join(err, loaded.Body.Close(), image.Close()))
	}
	_, db.lab = rig.StartDocker(b, nodes, lab.Config{Engines: hosts, Profile: "lan"})
	j := api.NewJob()
	j.Name, j.Driver, j.Image, j.Pull, j.Entrypoint, j.HostNamespaces = "db", "docker", p.Image, "never", p.Command, []string{"network"}
	j.Volumes = []api.Volume{{Type: "volume", Source: "data", Target: "/data"}}
	set(&j)
	rig.Submit(ctx, b, db.lab.Nodes()[0], j)
	return ctx, db
}

// other returns a live node that does not have the task.
func (db *database) other() *lab.Node {
	return slices.DeleteFunc(db.lab.Alive(), func(n *lab.Node) bool { return n == db.primary })[0]
}

// await is eventually with a look each second, which leaves the machine to what is measured.
func (db *database) await(ctx context.Context, what string, ok func() error) {
	db.b.Helper()
	for until := time.Now().Add(5 * time.Minute); ; must(db.b, lab.Pause(ctx, time.Second)) {
		err := ok()
		if err == nil {
			return
		}
		if time.Now().After(until) {
			db.b.Fatalf("%s: %v", what, err)
		}
	}
}

// attempt waits until an attempt after that epoch runs and has written a row.
func (db *database) attempt(ctx context.Context, after uint64) (task api.Task) {
	db.await(ctx, "the task writes", func() (err error) {
		task, err = db.other().Service().Task(ctx, "db.0")
		if err != nil {
			return err
		}
		if task.State != api.Running || task.Epoch <= after || len(db.rows(ctx, task).safe) == 0 {
			return fmt.Errorf("attempt %d is %s (%s), and has no rows", task.Epoch, task.State, task.Reason)
		}
		return nil
	})
	db.primary = db.lab.NodeByID(task.Node)
	return task
}

// written is what a program has printed.
type written struct {
	found int         // rows at its start
	safe  []time.Time // when the engine heard of each further one
}

// rows reads what an attempt has printed from its engine. Words about damage end the benchmark.
func (db *database) rows(ctx context.Context, task api.Task) (w written) {
	logs, err := db.engines[task.NodeName].ContainerLogs(ctx, task.ContainerID, container.LogsOptions{ShowStdout: true, Timestamps: true})
	must(db.b, err)
	defer logs.Close()
	var out bytes.Buffer
	_, err = stdcopy.StdCopy(&out, io.Discard, logs)
	must(db.b, err)
	for line := range strings.Lines(out.String()) {
		stamp, text, _ := strings.Cut(strings.TrimSpace(line), " ")
		at, err := time.Parse(time.RFC3339Nano, stamp)
		must(db.b, err)
		number, first := strings.CutPrefix(text, "found ")
		switch n, err := strconv.Atoi(number); {
		case err == nil && first:
			w.found = n
		case err == nil && n == w.found+len(w.safe)+1:
			w.safe = append(w.safe, at)
		default:
			db.b.Fatalf("after %d rows, attempt %d says %q", w.found+len(w.safe), task.Epoch, text)
		}
	}
	return w
}

// copies returns the moments that the whole copies show.
func (db *database) copies(ctx context.Context) (moments []time.Time, err error) {
	all, err := db.other().Service().Volumes(ctx)
	for _, v := range all {
		if v.Copy && v.Shows != nil {
			moments = append(moments, *v.Shows)
		}
	}
	return moments, err
}

// awaitCopies waits until so many copies show a later moment than that.
func (db *database) awaitCopies(ctx context.Context, want int, after time.Time) {
	db.await(ctx, "new copies", func() error {
		moments, err := db.copies(ctx)
		if err == nil && (len(moments) != want || slices.ContainsFunc(moments, after.After)) {
			err = fmt.Errorf("they show %v, want %d after %s", moments, want, after)
		}
		return err
	})
}

// removeUnused deletes the volumes that earlier attempts have left, and waits until the engines have done so.
func (db *database) removeUnused(ctx context.Context) {
	all, err := db.primary.Service().Volumes(ctx)
	must(db.b, err)
	for _, v := range all {
		if !v.Used && !v.Copy && v.Path == "" {
			_, err := db.primary.Service().RemoveVolume(ctx, v.Name, v.NodeName)
			must(db.b, err)
			rig.AwaitNoVolume(ctx, db.b, db.engines[v.NodeName], v.Name)
		}
	}
}
