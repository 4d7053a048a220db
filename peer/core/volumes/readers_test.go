package volumes_test

import (
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
)

func readerOfData() api.Job {
	reader := api.NewJob()
	reader.Name, reader.Driver = "reader", "fake"
	reader.Volumes = []api.Volume{{Type: "volume", Source: "data", Target: "/data", ReadOnly: true}}
	return reader
}

func TestReaderKeepsTheRecordOfACopy(t *testing.T) {
	c := nodetest.NewPrimary(t, 1, nil)
	c.Pass(time.Minute)
	c.Volumes.SetEngine("engineofn2") // which has the copy

	reader := readerOfData()
	mount := volumes.ToMake{Volume: reader.Volumes[0], Unbound: true, ReadOnlyUse: true, Incarnation: 1}
	got := c.Volumes.RecordVolumes([]volumes.CreatedVolume{{ToMake: mount, Made: 1}})
	if len(got) != 0 {
		t.Errorf("got the records %+v, want none", got)
	}
	if got := c.Volumes.VolumesToKeepEmpty(&reader, 0); !slices.Equal(got, []string{"data"}) {
		t.Errorf("got %q kept empty, want the volume beside the replica", got)
	}
}

func TestReaderGivesUpOnlyItsOwnCopies(t *testing.T) {
	c := nodetest.NewPrimary(t, 1, nil)
	c.Pass(time.Minute)
	r, err := nodetest.NextRecord(c.Core, change.Remove("db", api.WriteOptions{}), c.Now)
	testkit.Must(t, err)
	c.Take(*r)

	reader := readerOfData()
	reader.Copies = 2
	nodetest.Create(t, c.Core, c.Replica, reader.Spec(), c.Now)
	c.Pass(time.Minute)
	if got := policy.Copies(c.World(c.Now)).WantedCopies("data"); got != 2 {
		t.Errorf("got %d replicas, want the 2 that the reader asks for", got)
	}

	reader.Copies = 0
	r, err = nodetest.NextRecord(c.Core, change.Replace(reader.Spec(), api.WriteOptions{ExplicitCopies: true}), c.Now)
	testkit.Must(t, err)
	c.Take(*r)
	if got, want := policy.Copies(c.World(c.Now)).WantedCopies("data"), 1; got != want {
		t.Errorf("got %d replicas, want %d", got, want)
	}
}
