package monitor_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/monitor"
	"github.com/exitae337/orchestergo/runtime"
)

// A machine has one container, which has used cpu since it started.
type machine struct {
	started  time.Time
	cpu      func() time.Duration
	measured int
}

func (m *machine) measure(context.Context) ([]monitor.MeasuredTask, error) {
	m.measured++
	c := runtime.Container{ID: "c", StartedAt: m.started}
	return []monitor.MeasuredTask{{Container: c, At: time.Now(), CPU: m.cpu()}}, nil
}

// use has the container use so many cores from now on.
func (m *machine) use(cores float64) {
	had, since := m.cpu(), time.Now()
	m.cpu = func() time.Duration { return had + time.Duration(cores*float64(time.Since(since))) }
}

func newMachine() *machine {
	return &machine{started: time.Now(), cpu: func() time.Duration { return 0 }}
}

func TestRates(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		m := newMachine()
		meter := monitor.NewMeter(m.measure)
		for _, step := range []struct {
			what     string
			do       func()
			pause    time.Duration
			percent  float64
			took     time.Duration
			measured int
		}{
			{"at first", func() { time.Sleep(time.Hour); m.use(2) }, 0, 200, 500 * time.Millisecond, 2},
			{"at once", func() { m.use(1) }, 0, 200, 0, 0},
			{"after a second", func() {}, time.Second, 100, 0, 1},
			{"after a long time", func() { time.Sleep(time.Minute); m.use(0.25) }, 0, 25, 500 * time.Millisecond, 2},
			{"after a restart", func() { time.Sleep(time.Second); *m = *newMachine(); m.use(0.5) }, time.Second, 50, 0, 1},
			{"when the total falls", func() { m.cpu = func() time.Duration { return 0 } }, time.Second, 0, 0, 1},
		} {
			m.measured = 0
			step.do()
			time.Sleep(step.pause)
			begun := time.Now()
			s, err := meter.Rates(t.Context())
			if err != nil || s.Tasks[0].CPUPercent != step.percent || time.Since(begun) != step.took || m.measured != step.measured {
				t.Errorf("%s: got %+v, %v after %s and %d measurements, want %v%% after %s and %d",
					step.what, s.Tasks, err, time.Since(begun), m.measured, step.percent, step.took, step.measured)
			}
		}
	})
}

func TestCallersShareMeasurements(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		m, begun := newMachine(), time.Now()
		meter := monitor.NewMeter(m.measure)
		if _, err := meter.Totals(t.Context()); err != nil || m.measured != 1 || time.Since(begun) != 0 {
			t.Errorf("Totals: %v after %s and %d measurements, want one at once", err, time.Since(begun), m.measured)
		}
		soon, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := meter.Rates(soon); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Rates in a millisecond: got %v, want that the time is over", err)
		}
		var callers sync.WaitGroup
		for range 50 {
			callers.Go(func() {
				if s, err := meter.Rates(t.Context()); err != nil || len(s.Tasks) != 1 {
					t.Errorf("got %+v, %v, want one task", s, err)
				}
			})
		}
		callers.Wait()
		time.Sleep(time.Hour)
		if m.measured != 2 {
			t.Errorf("%d measurements, want 2", m.measured)
		}
	})
}
