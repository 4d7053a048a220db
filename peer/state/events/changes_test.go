package events_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// TestChangesByPeople wants an event for each change that people make beside jobs, and none for what nodes write.
func TestChangesByPeople(t *testing.T) {
	member := func(change func(*record.Member)) core.Entry {
		m := record.Member{ID: "a", Name: "n1", Address: "192.0.2.1:7071", Stamp: gossip.Stamp{Major: 1}}
		change(&m)
		return core.Entry{Member: &m}
	}
	plain := member(func(*record.Member) {})
	volume := func(change func(*record.Volume)) core.Entry {
		v := record.Volume{Node: "a", Key: record.VolumeKey{Name: "data", Engine: "engine-a"}}
		change(&v)
		return core.Entry{Volume: &v}
	}
	copied := volume(func(*record.Volume) {})
	secret := func(name, version, by string, removed bool) core.Entry {
		return core.Entry{Secret: &record.Secret{Name: name, Values: []record.SealedValue{{Version: version}}, By: by, Removed: removed}}
	}
	token := core.Entry{Token: &record.Token{Name: "ci", Hash: "1", Role: api.DeployRole, Projects: []string{"shop", "blog"}, By: "boss"}}

	for _, c := range []struct {
		what          string
		before, after core.Entry
		want          string // "" if there is no event
	}{
		{"a new node", core.Entry{}, plain, ""},
		{"a node with another address", plain, member(func(m *record.Member) { m.Address = "192.0.2.2:7071" }), ""},
		{"drain", plain, member(func(m *record.Member) { m.Draining, m.By = true, "ci" }), "node.changed n1: drain requested, by token ci"},
		{"drain, then a new address", member(func(m *record.Member) { m.Draining = true }),
			member(func(m *record.Member) { m.Draining, m.Address = true, "x" }), ""},
		{"cordon", plain, member(func(m *record.Member) { m.Cordoned = true }), "node.changed n1: accepts no new tasks"},
		{"resume", member(func(m *record.Member) { m.Cordoned = true }), plain, "node.changed n1: accepts tasks again"},
		{"labels", member(func(m *record.Member) { m.UserLabels = map[string]string{"disk": "ssd", "zone": "eu"} }),
			member(func(m *record.Member) { m.UserLabels = map[string]string{"zone": "us"} }),
			"node.changed n1: has the label zone=us, no longer has the label disk"},
		{"a removal, of which the status tells", plain, member(func(m *record.Member) { m.Removed = true }), ""},

		{"a new volume", core.Entry{}, copied, ""},
		{"a volume on its way", copied, volume(func(v *record.Volume) { v.MigrateTo, v.By = "b", "ci" }),
			"volume.moved volume data on a is moving to b, by token ci"},
		{"a volume that another node has now", core.Entry{}, volume(func(v *record.Volume) { v.Priority = 1 }),
			"volume.moved volume data on a is now in use"},
		{"a home that the others confirm", volume(func(v *record.Volume) { v.Priority = 1 }),
			volume(func(v *record.Volume) { v.Priority = 2 }),
			""},
		{"a volume that is given up", copied, volume(func(v *record.Volume) { v.Priority = -1 }),
			"volume.moved volume data on a is no longer awaited"},
		{"a node gets a copy of it", core.Entry{}, volume(func(v *record.Volume) { v.Priority, v.Copy = -1, true }), ""},
		{"a volume is removed", copied, volume(func(v *record.Volume) { v.Removed = true }), "volume.removed volume data on a removed"},
		{"a node removes a volume that no task has used", volume(func(v *record.Volume) { v.Unused = true }),
			volume(func(v *record.Volume) { v.Removed = true }), ""},
		{"a removed volume leaves the table", volume(func(v *record.Volume) { v.Removed = true }), core.Entry{}, ""},

		{"a new secret", core.Entry{}, secret("pin", "1", "ci", false), "secret.set secret pin set, by token ci"},
		{"a login", core.Entry{}, secret("login@ghcr.io", "1", "", false), "secret.set login for ghcr.io set"},
		{"a secret that is sealed again", secret("pin", "1", "ci", false), secret("pin", "1", "", false), ""},
		{"a secret is removed", secret("pin", "1", "ci", false), secret("pin", "1", "", true), "secret.removed secret pin removed"},

		{"a new token", core.Entry{}, token, "token.created token ci created with the role deploy for shop, blog, by token boss"},
		{"a token is removed", token, core.Entry{Token: &record.Token{Name: "ci", Removed: true}}, "token.removed token ci removed"},
	} {
		got := lines(teller.Record(c.before, c.after, false, dawn))
		if c.want == "" && len(got) == 0 || len(got) == 1 && got[0] == c.want {
			continue
		}
		t.Errorf("%s: got %q, want %q", c.what, got, c.want)
	}
}
