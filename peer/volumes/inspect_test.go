package volumes

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A machine is a node with a copy of the volume of a scheduled job. Tests change it only while the inspector sleeps.
type machine struct {
	*inspector
	t *testing.T

	snapshot      time.Time // zero while the copy is kept current
	broken, hangs bool
	checks        int // how often the copy was checked for damage
}

func start(t *testing.T) *machine {
	m := &machine{t: t}
	x, stamp := index.New("a", time.Now(), nil, testkit.Quiet()), gossip.Stamp{Major: 1, Minor: 1, Writer: "w"}
	spec := api.NewJob()
	spec.Name, spec.Driver, spec.Image, spec.Copies = "db", "docker", "db:1", 1
	spec.Type, spec.Schedule, spec.Volumes = api.BatchJob, "@daily", []api.Volume{{Type: "volume", Source: "data", Target: "/data"}}
	x.SetJob("db", &record.Job{Spec: spec.Spec(), Timer: record.Timer{AwaitsFirstRun: true}})
	r, err := (&record.Volume{Copy: true, Key: record.VolumeKey{Name: "data", Engine: "engineofa"}, Stamp: stamp}).Record(time.Now())
	testkit.Must(t, err)
	x.Apply(r, time.Now())
	view := func() *world.World {
		nodes := map[api.NodeID]*world.Node{"a": {ID: "a", Drivers: []string{"docker"}}}
		return &world.World{Self: "a", Engine: "engineofa", Now: time.Now(), Index: x, AssignmentOf: x.Slot, Nodes: nodes}
	}
	m.inspector = &inspector{
		snapshotTime: func(ctx context.Context, _ string) (time.Time, error) {
			if m.hangs {
				<-ctx.Done()
			}
			if m.snapshot.IsZero() {
				return time.Now(), ctx.Err()
			}
			return m.snapshot, ctx.Err()
		},
		writers:    func(context.Context, string) ([]string, error) { return nil, nil },
		setBlocked: func(map[string]string) {},
		damaged:    func(ctx context.Context, _ string) (bool, error) { m.checks++; return m.broken, ctx.Err() },
	}
	go m.run(t.Context(), view)
	return m
}

// finds lets time pass, and then compares the findings.
func (m *machine) finds(when string, after time.Duration, want ...string) {
	m.t.Helper()
	time.Sleep(after)
	synctest.Wait()
	var got []string
	for _, c := range alerts.NewReport("", 1, m.copies.Conditions(), time.Now()).Conditions {
		got = append(got, fmt.Sprint(c.Kind, " ", c.Subject))
	}
	if !slices.Equal(got, want) {
		m.t.Errorf("%s: it finds %q, want %q", when, got, want)
	}
}

func TestOldCopy(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		m := start(t)
		m.snapshot = time.Now().Add(-time.Hour)
		m.finds("when the agent starts with an old one", time.Minute, "copy_old data")
		m.snapshot = time.Time{}
		m.finds("while it is updated", time.Hour)
		m.snapshot = time.Now().AddDate(1, 0, 0)
		m.finds("after an update by a wrong clock", 2*time.Minute)
		m.finds("when no other follows", 2*time.Minute, "copy_old data")
		m.snapshot = time.Time{}
		m.finds("when one does", time.Minute)
		m.hangs = true
		m.finds("when the engine hangs", 5*time.Minute, "copy_old data")
	})
}

func TestDamagedCopy(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		m := start(t)
		m.finds("while it is intact", 150*time.Minute)
		if m.checks != 3 {
			t.Errorf("it was checked %d times, want 3: at the start and each hour", m.checks)
		}
		m.broken = true
		m.scheduleDamageCheck("data")
		m.finds("after a verification", time.Minute, "copy_damaged data")
		m.broken = false
		m.finds("after the repair", time.Minute)
	})
}
