package autoscale_test

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/autoscale"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// A moment is the state of one task in one round, for a test to change.
type moment struct {
	*record.Assignment
	*autoscale.Reading
	second int
}

// secondsUntilIncrease runs rounds in which each running task uses 1.5 times its target, unless change sets its CPU time.
// It returns 0 if the job has not scaled up after six minutes.
func (s *service) secondsUntilIncrease(change func(moment)) int {
	step := autoscale.NewWatch()
	for second := 5; second <= 360; second += 5 {
		s.world.Now = s.world.Now.Add(autoscale.Interval)
		readings := autoscale.Readings{}
		for slot := range s.job.Replicas() {
			task := s.world.AssignmentOf(s.job.Slot(slot))
			task.ContainerID = fmt.Sprint(slot)
			reading := autoscale.Reading{Container: task.ContainerID, Age: time.Duration(second) * time.Second}
			change(moment{task, &reading, second})
			reading.CPU = cmp.Or(reading.CPU, reading.Age*15/100)
			readings.Add(task.Owner(), []autoscale.Reading{reading})
		}
		if step(s.world, s.job, readings, 0).Tasks > s.job.Replicas() {
			return second
		}
	}
	return 0
}

func TestStartIsToldFromLoad(t *testing.T) {
	worker := func(*api.Job) {}
	port := func(spec *api.Job) { spec.Ports = []api.Port{{Published: 8080, Target: 80}} }
	domain := func(spec *api.Job) { spec.Domains = []api.Domain{{Name: "shop.test"}} }
	udp := func(spec *api.Job) { spec.Ports = []api.Port{{Published: 53, Protocol: "udp"}} }
	startPeriod := func(spec *api.Job) { spec.Healthcheck.StartPeriod = api.Duration(2 * time.Minute) }
	server := func(spec *api.Job) {
		port(spec)
		startPeriod(spec)
	}

	closed := func(m moment) { m.OpenPorts = "" }
	listensLate := func(before string) func(moment) {
		return func(m moment) {
			m.OpenPorts = before
			if m.second >= 60 {
				m.OpenPorts = "80"
			}
		}
	}

	// Half of the tasks run at a time, for ten seconds.
	restartInTurn := func(hasClients bool, health runtime.Health) func(moment) {
		return func(m moment) {
			phase := (m.second - 5 + m.Key.Slot%2*10) % 20
			m.Age = time.Duration(phase+5) * time.Second
			m.HasClients = hasClients
			m.Health = health
			m.Restarts = 1
			m.State = api.Running
			if phase >= 10 {
				m.State = api.Starting
			}
		}
	}

	// Idle tasks restart after a minute, and use the CPU for 25 s.
	restartIdle := func(hasBacklog bool) func(moment) {
		return func(m moment) {
			m.HasClients = true
			m.CPU = time.Millisecond
			if m.second > 60 {
				m.Age -= time.Minute
				m.CPU = min(m.Age, 25*time.Second)
				m.Restarts = 1
				m.HasBacklog = hasBacklog
			}
		}
	}

	// Tasks are idle between two ages, and otherwise use four times their target.
	idleBetween := func(from, until time.Duration, rest func(moment)) func(moment) {
		return func(m moment) {
			busy := min(m.Age, from) + max(0, m.Age-until)
			m.CPU = time.Millisecond + busy*40/100
			rest(m)
		}
	}
	checked := func(openPorts string) func(moment) {
		return func(m moment) {
			m.Health = runtime.Healthy
			m.OpenPorts = openPorts
		}
	}
	passesLate := func(m moment) {
		checked("80")(m)
		if m.second <= 50 {
			m.Health = runtime.HealthStarting
		}
	}

	for _, tt := range []struct {
		name   string
		spec   func(*api.Job)
		change func(moment)
		want   int
	}{
		{"a worker", worker, closed, 35},
		{"a UDP server", udp, closed, 35},
		{"a new task with clients", port, func(m moment) { m.HasClients = true }, 35},
		{"a port opens late", port, listensLate(""), 95},
		{"another port opens first", port, listensLate("9090"), 95},
		{"the port of a domain opens late", domain, listensLate(""), 95},
		{"a port never opens", port, closed, 305},
		{"a start period", startPeriod, func(m moment) { m.HasClients = true }, 155},
		{"clients wait during the start period", startPeriod, func(m moment) { m.HasBacklog = true }, 35},
		{"idle during the start period", server, idleBetween(0, 45*time.Second, checked("80")), 55},
		{"idle after a costly start", server, idleBetween(40*time.Second, 60*time.Second, checked("80")), 70},
		{"idle only in the first seconds", server, idleBetween(0, 20*time.Second, checked("80")), 155},
		{"idle only before its check passes", server, idleBetween(0, 45*time.Second, passesLate), 155},
		{"idle, and a port never opens", port, idleBetween(0, 45*time.Second, closed), 55},
		{"idle until a port opens", port, idleBetween(0, 55*time.Second, listensLate("")), 95},
		{"a busy worker passes its check", startPeriod, checked(""), 35},
		{"a busy worker serves metrics", startPeriod, checked("9100"), 35},
		{"a busy server is reached only by name", startPeriod, func(m moment) {
			checked("80")(m)
			m.HasClients = true
		}, 155},
		{"a busy server passes its check", server, checked("80"), 155},
		{"a busy worker has no check", startPeriod, closed, 155},
		{"restarts under load", startPeriod, restartInTurn(true, runtime.Healthy), 20},
		{"a costly restart of idle tasks", port, restartIdle(false), 0},
		{"clients wait after such a restart", port, restartIdle(true), 70},
		{"restarts without clients", port, restartInTurn(false, runtime.Healthy), 0},
		{"restarts of tasks that were never healthy", port, restartInTurn(true, runtime.HealthStarting), 0},
		{"unhealthy under load", port, func(m moment) {
			m.HasClients = true
			m.Health = runtime.Unhealthy
			m.HealthyAt = m.StartedAt
		}, 10},
		{"the successor of a lost task has clients", port, func(m moment) {
			m.HasClients = true
			m.AuctionKind = reason.KindSpare
		}, 10},
	} {
		s := newService(t, nil)
		tt.spec(&s.job.Spec)
		if got := s.secondsUntilIncrease(tt.change); got != tt.want {
			t.Errorf("%s: got an increase after %d s, want %d s", tt.name, got, tt.want)
		}
	}
}
