package change_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
)

// The first release stored jobs with less memory than a new job can have. They can still be scaled.
func TestScaleAStoredJob(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, table, _ := nodetest.NewCore(t, now, new([]members.Member))
	spec := nodetest.MountingJob()
	spec.Name, spec.Resources.Memory = "small", 512
	if err := spec.Validate(); err == nil {
		t.Fatal("a new job can have 512 bytes of memory")
	}
	nodetest.Create(t, c, table, spec, now)
	if _, err := nodetest.NextRecord(c, change.Scale("small", 3, api.WriteOptions{}), now); err != nil {
		t.Errorf("scale to 3: %v", err)
	}
	if _, err := nodetest.NextRecord(c, change.Scale("small", -1, api.WriteOptions{}), now); err == nil {
		t.Error("scale to -1 is accepted")
	}
}
