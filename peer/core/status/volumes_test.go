package status_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
)

// Each node on which the task has run has a scratch volume of its own, and tasks do not go back to the first.
func TestScratchVolumeIsListedAsSuch(t *testing.T) {
	for dir, scratch := range map[string]bool{"/data": true, "/cache": false} {
		c := nodetest.NewPrimary(t, 0, "3", func(j *api.Job) { j.Scratch = []string{dir} })
		value := `{"node":"` + string(nodetest.ID("n2")) + `","name":"n2","driver":"local"}`
		c.Take(gossip.Record{Key: "v/data/engineofn2", Value: []byte(value), Stamp: gossip.Stamp{Major: 1 << 50, Minor: 1, Writer: "b"}, Time: c.Now.UnixMilli()})
		got := c.Remarks()
		if strings.HasPrefix(got["n1"], "scratch") != scratch || strings.Contains(got["n2"], "tasks use the volume on") == scratch {
			t.Errorf("with scratch %s, the list says %q; want that it calls the volume scratch: %t", dir, got, scratch)
		}
	}
}

func TestNodesOfTheThirdReleaseAreNamed(t *testing.T) {
	c := nodetest.NewPrimary(t, 2, "3", nil)
	c.Others[2].Tags["k"] = "1"
	c.Pass(time.Minute)
	if got := c.Remarks(); !strings.Contains(got["n2"], "n2 runs an older version of orch") || got["n1"]+got["n3"] != "" {
		t.Errorf("the list of volumes says %q, want that only n2 is to be upgraded", got)
	}
}

func TestHomeOfTheFourthReleaseIsNamedIfItCanUndoAFailover(t *testing.T) {
	for _, tt := range []struct {
		keeps   string // the tag of the home, which tells its release
		volumes []string
		want    bool
	}{{"1", []string{"data", "logs"}, true}, {"1", []string{"data"}, false}, {"2", []string{"data", "logs"}, false}} {
		c := nodetest.NewPrimary(t, 1, "3", func(j *api.Job) {
			for _, name := range tt.volumes[1:] {
				j.Volumes = append(j.Volumes, api.Volume{Type: "volume", Source: name, Target: "/" + name})
			}
		})
		c.Others[3].Tags["k"] = tt.keeps
		c.Pass(time.Minute)
		for _, name := range tt.volumes {
			value := `{"node":"` + string(nodetest.ID("n4")) + `","name":"n4","driver":"local","chosen":1}`
			stamp := gossip.Stamp{Major: 1 << 50, Minor: 1, Writer: "b"}
			c.Take(gossip.Record{Key: "v/" + name + "/engineofn4", Value: []byte(value), Stamp: stamp, Time: c.Now.UnixMilli()})
		}
		if got := c.Remarks()["n4"]; strings.Contains(got, "n4 runs an older version of orch that can undo a failover") != tt.want {
			t.Errorf("%+v: the list of volumes says %q", tt, got)
		}
	}
}
