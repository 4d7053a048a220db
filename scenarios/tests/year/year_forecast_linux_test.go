package year

import (
	"encoding/json"
	"flag"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

const checkForecast check = "forecast" // what orch explain --without calls sure comes true

var forecastEvery = flag.Uint64("forecast-every", 6, "one of how many years has priorities, and ends with a forecast")

// priorityDice returns the source of a year's priorities and of its forecast, or nil if it has neither. No other draw depends on it.
func (y *year) priorityDice() *rand.Rand {
	const stream = 1 << 32 // beyond those of the steps
	if y.seed%*forecastEvery != 0 {
		return nil
	}
	return rand.New(rand.NewPCG(y.seed, stream))
}

// withPriority gives the jobs that steps create a priority and a large reservation, or none.
func (d dice) withPriority(steps string) string {
	flags := d.of("", "--priority 5 ", "--priority -5 ") + d.of("", "--reserve-cpu 0.6 ")
	return strings.ReplaceAll(steps, "orch run --name ", "orch run "+flags+"--name ")
}

// forecast ends all faults, asks what the death of m would do, crashes m, and checks the fates that are sure.
func (y *year) forecast(m *machine) {
	y.finish()
	if m.gone || !y.allReady() {
		return
	}
	asked := y.command(y.asked(), "orch explain -o json --without "+m.Name)
	asked.check(0, nil)
	var loss api.NodeLoss
	_, body, _ := strings.Cut(asked.out.String(), "{") // warnings may come first
	y.must(json.NewDecoder(strings.NewReader("{" + body)).Decode(&loss))
	judged := where(loss.Tasks, func(t api.TaskFate) bool { // a program that ends or fails by itself has no sure fate
		j := asked.before.job(t.Job)
		return serves(j) && j.Status.State == api.JobRunning && !hasRival(j, asked.before)
	})
	m.crash()
	y.wait(90 * time.Second)
	for _, t := range judged {
		switch {
		case t.Fate == api.FateMoves && !y.until(6*time.Minute, func() bool { return y.runs(t.Task) }):
			y.report(checkForecast, "%s does not run without %s, although: %s", t.Task, m, t.Reason)
		case t.Fate == api.FateDown && y.runs(t.Task):
			y.report(checkForecast, "%s runs without %s, although: %s", t.Task, m, t.Reason)
		}
	}
	y.revive(m)
}

// hasRival reports whether another service waits for a host port of j, or is in its group and waits. The forecast leaves
// out tasks that wait, and after a failover either may get the node.
func hasRival(j api.Job, v view) bool {
	return slices.ContainsFunc(v.jobs, func(other api.Job) bool {
		collides := slices.ContainsFunc(other.Ports, func(p api.Port) bool { return slices.ContainsFunc(j.Ports, p.Collides) })
		collides = collides || api.MustStayApart(&j, &other)
		return other.Name != j.Name && collides && serves(other) && other.Status.State != api.JobRunning
	})
}

// runs reports whether some machine in reach runs the task.
func (y *year) runs(task string) bool {
	id, err := api.ParseTaskID(task)
	y.must(err)
	return slices.ContainsFunc(y.those((*machine).reachable), func(m *machine) bool {
		return slices.ContainsFunc(m.running(id.Job), func(c runtime.Container) bool { return c.Labels.Slot == id.Index })
	})
}

func TestForecastOfTasksWithData(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.play(`
			orch volume create va --node m1
			orch volume create vb --node m1
			orch run --name a -v va:/va --copies 1 --copy-every 10s --failover-after 1m app:1
			orch run --name b -v vb:/vb app:1
			wait 20s`)
		y.wantEventually("orch explain --without m1", 0, "1 task would stay down", "1 would move", "latest copy", "no reachable node has a copy")
		voter := first(y.those(func(m *machine) bool { return m.Name != "m1" && m != y.copiesOf("va")[0] }))
		y.do("crash %s", voter)
		y.do("wait 20s")
		y.wantEventually("orch explain --without m1", 0, "2 tasks would stay down", "would remain for an automatic failover")
		y.wantNow("orch explain --without "+y.copiesOf("va")[0].Name, 0, "m1 would stop the task")
		y.do("forecast m1")
	})
}
