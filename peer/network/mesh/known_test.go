package mesh_test

import (
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/network/mesh"
)

func TestKnown(t *testing.T) {
	services := []api.NamedService{
		{Job: "shop-db", Project: "Shop", Name: "db", Aliases: []string{"Store.local"}},
		{Job: "web", Project: "shop", Name: "web"},
		{Job: "cache", Name: "cache", Networks: []string{"proxy"}},
	}
	if got, want := mesh.Known(services, "blog", "proxy"),
		[]string{"cache", ".default", ".shop", "shop-db", "web"}; !slices.Equal(got, want) {
		t.Errorf("tasks on the network of cache know %q, want %q", got, want)
	}
	for project, want := range map[string][]string{
		"shop":    {"db", "shop-db", "store.local", "web", ".default", ".shop", "cache"},
		"default": {"cache", ".default", ".shop", "shop-db", "web"},
	} {
		if got := mesh.Known(services, project); !slices.Equal(got, want) {
			t.Errorf("tasks of %s know %q, want %q", project, got, want)
		}
	}
}
