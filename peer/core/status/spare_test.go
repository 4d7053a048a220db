package status_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// TestWhichCopyIsSpare has one copy more than the job asks for. The times are ages in seconds. A failover 5 seconds ago has promoted a copy
// of 40 seconds ago.
func TestWhichCopyIsSpare(t *testing.T) {
	for what, tt := range map[string]struct {
		failover     bool
		first, other int
		want         bool
	}{
		"the first is current":                           {first: 10, other: 20, want: true},
		"the first is behind":                            {first: 20, other: 10},
		"both are old":                                   {first: 3600, other: 3700},
		"the first is later, but from the old home":      {failover: true, first: 30, other: 40},
		"the first is from the new home":                 {failover: true, first: 1, other: 40, want: true},
		"the other has writes that the new home lacks":   {failover: true, first: 1, other: 30},
		"the other has got the data of the new home too": {failover: true, first: 1, other: 1, want: true},
	} {
		t.Run(what, func(t *testing.T) {
			c := nodetest.NewPrimary(t, 1, nil)
			c.Pass(time.Minute)
			c.SetAway("n2")
			c.Pass(12 * time.Minute)
			c.Others[1].Status = c.Others[0].Status
			c.Pass(5 * time.Minute)
			ago := func(seconds int) time.Time { return c.Now.Add(-time.Duration(seconds) * time.Second) }
			w := c.World(c.Now)
			if tt.failover {
				w.PrimaryOf("data").Failover = &record.Failover{SnapshotTime: ago(40), At: ago(5)}
			}
			all, _ := status.Volumes(w, "data")
			for i, v := range all {
				all[i].Shows = new(ago(tt.other))
				if v.NodeName == "n2" {
					all[i].Shows = new(ago(tt.first))
				}
			}
			status.AdviseOnVolumes(w, all)
			got := false
			for _, v := range all {
				got = got || strings.Contains(v.Reason, "extra copy beyond")
			}
			if got != tt.want {
				t.Errorf("got the advice to remove a copy: %t, want %t, in %+v", got, tt.want, all)
			}
		})
	}
}

func TestVolumeIsSetAsideOnceItHasTheData(t *testing.T) {
	c := nodetest.NewPrimary(t, 1, nil)
	w := c.World(c.Now)
	aside := *w.PrimaryOf("data")
	aside.Key.Name = "data.old"
	w.Index.Volumes["data.old"] = []*record.Volume{&aside}

	for _, filled := range []bool{false, true} {
		aside.Aside = &record.Aside{Volume: "data", Filled: filled}
		if got, err := status.Volumes(w, "data.old"); err != nil || got[0].SetAside != filled {
			t.Errorf("got %+v and %v, want SetAside to be %t", got, err, filled)
		}
	}
}
