package reconcile_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// After a boot, the disk with the data of a task may be mounted late.
func TestATaskWaitsForItsDisk(t *testing.T) {
	w := newLocalWorld()
	w.Name = "n1"
	point := "/mnt/data"
	w.MissingDisk = func(record.SlotKey) string { return point }
	a := w.running(1, "c1")
	h := w.held("c1", 1, runtime.Exited)
	h.Interrupted, h.FinishedAt = true, w.Now.Add(-3600e9)
	got := reconcile.Reconcile(&w.State)
	if len(got) != 1 {
		t.Fatalf("got %v, want a report", got)
	}
	r, ok := got[0].(action.Report)
	if !ok || r.State != api.Starting || !strings.Contains(r.Reason, "nothing is mounted at /mnt/data") ||
		!strings.Contains(r.Reason, "orch move web.0 n1") {
		t.Fatalf("got %+v, want a report that names the disk, and what to do", got)
	}
	wantKind(t, r)
	a.State, a.Reason, a.ReasonKind = r.State, r.Reason, r.Kind
	got = reconcile.Reconcile(&w.State)
	if len(got) != 0 {
		t.Errorf("once the record says so, got %v", got)
	}
	point = ""
	got = reconcile.Reconcile(&w.State)
	if len(got) != 1 {
		t.Fatalf("with the disk, got %v, want a start", got)
	} else if _, ok := got[0].(action.Start); !ok {
		t.Errorf("with the disk, got %v, want a start", got)
	}
}
