package change_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
)

func TestRecordsSayTheFormatThatTheyNeed(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, table, r := nodetest.NewCore(t, now, new([]members.Member))
	plain := nodetest.MountingJob()
	ends := plain
	ends.Restart.Policy = "no" // earlier nodes would start its tasks again for ever
	for i, step := range []struct {
		spec api.Job
		want int
	}{
		{ends, 3},
		{plain, 3}, // tasks of the version before it may still run
		{func() api.Job { j := plain; j.Image = "pg:2"; return j }(), 2},
	} {
		if got := nodetest.FormatOf(t, r); i == 0 && got != 2 {
			t.Fatalf("a job that asks for nothing new has format %d, want 2", got)
		}
		next, err := nodetest.NextRecord(c, change.Replace(step.spec, api.WriteOptions{}), now)
		if err != nil || next == nil {
			t.Fatalf("step %d: replace the job: %v, %v", i, next, err)
		}
		c.Table.Apply(now, table.Load(now, *next).Changed, nil)
		if got := nodetest.FormatOf(t, *next); got != step.want {
			t.Errorf("step %d: format %d, want %d", i, got, step.want)
		}
	}
}

// An older client sends a job back without fields that it does not know. They stay, unless they do
// not fit what the client has changed: then it gets an error, and nothing is lost.
func TestWhatAnOlderClientDoesNotKnowStays(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, table, _ := nodetest.NewCore(t, now, new([]members.Member))
	spec := nodetest.MountingJob()
	spec.Driver, spec.Volumes, spec.User, spec.Tmpfs = "docker", nil, "www", []string{"/data"}
	put := func(spec api.Job, o api.WriteOptions) (*gossip.Record, error) {
		r, err := nodetest.NextRecord(c, change.Replace(spec.Spec(), o), now)
		if err == nil && r != nil {
			c.Table.Apply(now, table.Load(now, *r).Changed, nil)
		}
		return r, err
	}
	if _, err := put(spec, api.WriteOptions{}); err != nil {
		t.Fatal(err)
	}
	spec.User, spec.Tmpfs, spec.Image = "", nil, "pg:2"
	r, err := put(spec, api.WriteOptions{Older: true})
	if err != nil || r == nil {
		t.Fatalf("another image: %v, %v", r, err)
	}
	if !strings.Contains(string(r.Value), `"user":"www","tmpfs":["/data"]`) {
		t.Errorf("stored is %s, want the user and the tmpfs", r.Value)
	}
	spec.Volumes = nodetest.MountingJob().Volumes
	if _, err := put(spec, api.WriteOptions{Older: true}); api.CodeOf(err) != api.Invalid ||
		!strings.Contains(err.Error(), "tmpfs/0: cannot mount at /data: the path is") {
		t.Errorf("a volume on the tmpfs: %v, want an error about it", err)
	}
}
