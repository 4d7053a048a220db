package deploy

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/exitae337/orchestergo/api"
)

func TestPlainRemote(t *testing.T) {
	for remote, want := range map[string]string{
		"https://github.com/me/shop.git":            "github.com/me/shop",
		"https://me:secret@GitHub.com/me/shop/":     "github.com/me/shop",
		"https://secret@github.com/me/shop?token=x": "github.com/me/shop",
		"git@github.com:me/shop.git":                "github.com/me/shop",
		"ssh://git@github.com:2222/me/shop.git":     "github.com/me/shop",
		"github.com:me/shop":                        "github.com/me/shop",
		"git@n1:/srv/git/shop.git":                  "n1/srv/git/shop",
		"ssh://n1/srv/git/shop.git":                 "n1/srv/git/shop",
		"me:secret@github.com/me/shop":              "",
		"https://me:se/cret@github.com/me/shop":     "",
		"/srv/git/shop.git":                         "",
		"file:///srv/git/shop.git":                  "",
		"../shop":                                   "",
		"":                                          "",
	} {
		if got := plainRemote(remote); got != want {
			t.Errorf("%q: got %q, want %q", remote, got, want)
		}
	}
}

// A directory can have any name, and a label cannot.
func TestOriginIsALabel(t *testing.T) {
	dir := t.TempDir() + strings.Repeat("/ä\n\xff", 60)
	job := api.NewJob()
	job.Name, job.Image, job.Labels = "web", "nginx:1", map[string]string{api.LabelOrigin: originOf(dir)}
	if err := job.Validate(); err != nil || !utf8.ValidString(originOf(dir)) {
		t.Errorf("%q: %v", originOf(dir), err)
	}
}
