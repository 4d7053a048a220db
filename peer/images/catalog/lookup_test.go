package catalog_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/peer/images/catalog"
)

func pulledFor(tag string, h catalog.Held) catalog.Held {
	h.PulledFor = []string{"docker.io/library/" + tag}
	return h
}

func TestPulled(t *testing.T) {
	older := pulledFor("app:1", held("n1", "1", 1, "@a"))
	newer := pulledFor("app:1", held("n2", "2", 2, "@b"))
	for name, tt := range map[string]struct {
		images     []catalog.Held
		jobDigests []string
		want       string
	}{
		"no image":          {},
		"the newest":        {images: []catalog.Held{newer, older}, want: hash("b")},
		"another tag":       {images: []catalog.Held{pulledFor("app:2", held("n1", "1", 1, "@a"))}},
		"that of a job":     {images: []catalog.Held{held("n1", "1", 1, "@a")}, jobDigests: []string{hash("a")}, want: hash("a")},
		"only a tagged one": {images: []catalog.Held{held("n1", "3", 3, "app:1 @c")}},
		"a newer tagged":    {images: []catalog.Held{older, held("n1", "3", 3, "app:1 @c")}, want: hash("c")},
		"a local build":     {images: []catalog.Held{older, held("n1", "3", 0, "app:1")}},
	} {
		if got := (catalog.Stock{Images: tt.images}).Pulled("app:1", tt.jobDigests); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestWasPushed(t *testing.T) {
	pushed := held("n1", "2", 1, "app:1 @b")
	pushed.PushedAt = time.Unix(10, 0)
	stock := catalog.Stock{Images: []catalog.Held{pushed}}

	for _, tt := range []struct {
		image, digest string
		since         int64
		want          bool
	}{
		{"app:1", "a", 9, true},
		{"app:1", "a", 11, false},
		{"app:1", "b", 9, false},
		{"app:2", "a", 9, false},
	} {
		if got := stock.WasPushed(tt.image, hash(tt.digest), time.Unix(tt.since, 0)); got != tt.want {
			t.Errorf("%+v: got %t", tt, got)
		}
	}
}

func TestIsLocal(t *testing.T) {
	stock := catalog.Stock{Images: []catalog.Held{held("n1", "1", 1, "app:1"), held("n1", "2", 1, "app:2 @b")}}
	for _, tt := range []struct {
		node, id string
		want     bool
	}{{"n1", "1", true}, {"n2", "1", false}, {"n1", "2", false}} {
		if got := stock.IsLocal(tt.node, hash(tt.id)); got != tt.want {
			t.Errorf("image %s on %s: got %t, want %t", tt.id, tt.node, got, tt.want)
		}
	}
}
