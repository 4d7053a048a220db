package monitor

import (
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

func TestWhoDismissesWhat(t *testing.T) {
	x := index.New("a", time.Now(), nil, testkit.Quiet())
	for _, project := range []string{"shop", "blog"} {
		spec := api.NewJob()
		spec.Name, spec.Labels = project+"-web", map[string]string{"orch.project": project}
		x.SetJob(spec.Name, &record.Job{Spec: spec, Rollback: &record.Rollback{From: 2}})
	}
	x.Volumes["shop_data.n1"] = []*record.Volume{{
		Key: record.VolumeKey{Name: "shop_data.n1"}, Stamp: gossip.Stamp{Major: 7}, Aside: &record.Aside{Volume: "shop_data", Filled: true},
	}}
	w := &world.World{Index: x, Job: x.Job, AssignmentOf: x.Slot, Nodes: map[api.NodeID]*world.Node{"vps": {ID: "vps", Member: true, Alive: true}}}
	const relay = "only_relay/vps"
	before := []api.Alert{{ID: relay, Kind: api.AlertOnlyRelay}} // it stays, since the node has only just been seen
	const aside, blog, shop = "data_set_aside/shop_data.n1", "rolled_back/blog-web", "rolled_back/shop-web"
	admin, deploy := api.Token{Role: api.AdminRole}, api.Token{Role: api.DeployRole, Projects: []string{"shop"}}
	for _, c := range []struct {
		who       api.Token
		ids, want []string
		code      api.Code
	}{
		{who: admin, want: []string{blog, shop}},
		{who: admin, ids: []string{aside}, want: []string{aside}},
		{who: admin, ids: []string{blog, blog}, want: []string{blog}},
		{who: admin, ids: []string{blog, "task_unserved/blog-web"}, code: api.Invalid},
		{who: admin, ids: []string{relay}, want: []string{relay}},
		{who: deploy, ids: []string{relay}, code: api.Forbidden},
		{who: deploy, want: []string{shop}},
		{who: deploy, ids: []string{shop, blog}, code: api.Forbidden},
		{who: deploy, ids: []string{aside}, code: api.Forbidden},
	} {
		events, err := selectEvents(alerts.Input{World: w, Previous: before}, c.who, c.ids)
		var got []string
		for _, e := range events {
			got = append(got, e.Alert.ID)
		}
		if !slices.Equal(got, c.want) || (err != nil) != (c.code != "") || err != nil && api.CodeOf(err) != c.code {
			t.Errorf("%s dismisses %q: got %q (%v), want %q (%s)", c.who.Role, c.ids, got, err, c.want, c.code)
		}
	}
}
