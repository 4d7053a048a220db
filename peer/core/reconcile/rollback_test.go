package reconcile_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// An owner notes that a task in a new form works once it has run, and been healthy, for ten seconds.
func TestReconcileProven(t *testing.T) {
	runs := func(since time.Duration, health runtime.Health, healthy time.Duration) func(*localWorld) {
		return func(w *localWorld) {
			a := w.running(1, "c1")
			h := w.held("c1", 1, runtime.Running)
			a.ReplacedHash, a.Health, a.HealthyAt = "old", health, w.Now.Add(-healthy)
			h.StartedAt, h.Health = w.Now.Add(-since), health
		}
	}
	report := []string{"report web.0@1 running [c1]"}
	runLocal(t, []localTest{
		{"for nine seconds", runs(9*time.Second, "", 0), nil},
		{"for ten seconds", runs(10*time.Second, "", 0), report},
		{"for ten seconds, but the list is a second old", func(w *localWorld) {
			runs(10*time.Second, "", 0)(w)
			w.ListAge = time.Second
		}, []string{"list again for web.0"}},
		{"healthy for a moment", runs(time.Minute, runtime.Healthy, time.Second), nil},
		{"for ten seconds, in which the clock was set back", func(w *localWorld) {
			runs(-time.Hour, "", 0)(w)
			w.changed[w.job.Slot(0)] = w.Now.Add(-10 * time.Second)
		}, report},
		{"healthy for ten seconds", runs(time.Minute, runtime.Healthy, 10*time.Second), report},
		{"not healthy yet", runs(time.Minute, runtime.HealthStarting, time.Minute), nil},
	})
}
