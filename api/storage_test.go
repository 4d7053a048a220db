package api_test

import (
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func TestStorageOfAJob(t *testing.T) {
	job := api.Job{
		Name: "shop-db",
		Volumes: []api.Volume{
			{Type: "volume", Source: "data-{{.Task.Slot}}", Target: "/data"},
			{Type: "bind", Source: "/srv/conf", Target: "/conf", ReadOnly: true},
			{Type: "bind", Source: "/var/run/docker.sock", Target: "/docker.sock"},
			api.AnonymousVolume("shop-db", "/modules"),
			api.AnonymousVolume("shop-db", "/cache"),
		},
		Scratch: []string{"/modules", "/cache", "/cache"}, // the second entry is the user's
	}

	want := []api.Storage{
		{Path: "/data", Kind: api.StorageVolume, Source: "data-1"},
		{Path: "/conf", Kind: api.StorageDirectory, Source: "/srv/conf", ReadOnly: true},
		{Path: "/modules", Kind: api.StorageAnonymous},
		{Path: "/cache", Kind: api.StorageVolume, Source: "shop-db_cache", Scratch: true},
	}
	if got := job.Storage(1); !slices.Equal(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}

	for path, want := range map[string]bool{"/modules": true, "/data/pg": true, "/data": false, "/cache": false, "/cache/pg": false} {
		if got := job.Keeps(api.Storage{Path: path, Declared: true}); got != want {
			t.Errorf("a VOLUME at %s: got kept = %t, want %t", path, got, want)
		}
	}
}
