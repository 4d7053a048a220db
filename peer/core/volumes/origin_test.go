package volumes_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
)

func TestOriginOfAnEarlierReleaseIsCompleted(t *testing.T) {
	for name, c := range map[string]struct {
		project  string // that the record has
		external bool
		want     string
	}{
		"own":                {"shop", false, api.OriginProject},
		"external":           {"shop", true, ""},
		"of another project": {"blog", false, ""},
		"of no project":      {"", false, ""},
	} {
		n := nodetest.NewPrimary(t, 0, func(j *api.Job) {
			j.Labels = map[string]string{api.LabelProject: "shop"}
			j.Volumes[0].External = c.external
		})
		v := *n.Volumes.OwnRecord("data")
		v.Project, v.Origin = c.project, ""
		v.Stamp.Minor++
		r, err := v.Record(n.Now)
		testkit.Must(t, err)
		n.Take(r)

		n.Pass(10 * time.Second)
		if got := n.Volumes.OwnRecord("data").Origin; got != c.want {
			t.Errorf("%s: got the origin %q, want %q", name, got, c.want)
		}
	}
}
