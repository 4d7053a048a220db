package monitor

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// This file measures what the tasks of a node use. That happens only on request, and those who ask at about the same time share one
// measurement.

// The use of CPUs is the mean between two measurements, which are at least minWindow and at most maxWindow apart.
const (
	minWindow = 500 * time.Millisecond
	maxWindow = 10 * time.Second
)

// A MeasuredTask is one running container, and what it uses.
type MeasuredTask struct {
	Container runtime.Container
	runtime.Stats
	CPUPercent float64 // 100 is one core
}

// A Sample is one measurement of all running containers.
type Sample struct {
	Tasks []MeasuredTask
	Fault error // why some or all containers are missing

	at    time.Time // when the measurement ended
	rated bool      // the tasks have CPUPercent
}

// A Meter keeps the last Sample of a node. It is safe for concurrent use, and starts no goroutine.
type Meter struct {
	measure func(context.Context) ([]MeasuredTask, error)
	lock    chan struct{} // of capacity 1; guards last, and is held while measuring
	last    Sample
}

// NewMeter returns a Meter that gets the containers and their totals from measure. With an error, that returns those that it has.
func NewMeter(measure func(context.Context) ([]MeasuredTask, error)) *Meter {
	return &Meter{measure: measure, lock: make(chan struct{}, 1)}
}

// Totals returns a recent Sample, in which CPUPercent may be missing. The Sample must not be changed. Totals fails only if ctx ends.
func (m *Meter) Totals(ctx context.Context) (Sample, error) { return m.read(ctx, false) }

// Rates is like Totals, but the Sample has CPUPercent. Without a recent Sample to computeRates with, it measures twice.
func (m *Meter) Rates(ctx context.Context) (Sample, error) { return m.read(ctx, true) }

func (m *Meter) read(ctx context.Context, rated bool) (Sample, error) {
	select {
	case m.lock <- struct{}{}:
		defer func() { <-m.lock }()
	case <-ctx.Done():
		return Sample{}, ctx.Err()
	}
	for {
		if wait := minWindow - time.Since(m.last.at); !m.last.at.IsZero() && wait > 0 {
			if m.last.rated || !rated || len(m.last.Tasks) == 0 {
				return m.last, nil
			}
			if !timing.Sleep(ctx, wait) {
				return Sample{}, ctx.Err()
			}
		}
		begun := time.Now()
		tasks, fault := m.measure(ctx)
		if ctx.Err() != nil { // the next caller must not get what was cut short
			return Sample{}, ctx.Err()
		}
		recent := !m.last.at.IsZero() && begun.Sub(m.last.at) <= maxWindow
		computeRates(m.last.Tasks, tasks)
		m.last = Sample{Tasks: tasks, Fault: fault, at: time.Now(), rated: recent}
	}
}

// computeRates sets CPUPercent in now to the mean since before or, for a container that is not in before, since its start.
func computeRates(before, now []MeasuredTask) {
	earlier := make(map[string]*MeasuredTask, len(before))
	for i := range before {
		earlier[before[i].Container.ID] = &before[i]
	}
	for i := range now {
		t := &now[i]
		since, had := t.Container.StartedAt, time.Duration(0)
		if e := earlier[t.Container.ID]; e != nil && e.Container.StartedAt.Equal(since) {
			since, had = e.At, e.CPU
		}
		if passed := t.At.Sub(since); passed > 0 && t.CPU > had { // the time of a plain process can be lost when it ends
			t.CPUPercent = 100 * float64(t.CPU-had) / float64(passed)
		}
	}
}
