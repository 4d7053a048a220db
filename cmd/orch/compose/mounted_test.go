package compose_test

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// TestWrittenPathsAreMounted gives the service web one mount, beside another service that may write there.
func TestWrittenPathsAreMounted(t *testing.T) {
	const (
		nodeDir = "x-orch-node-directory: n1:/srv/shop\n"
		bound   = "volumes: {bound: {driver: local, driver_opts: {type: none, o: bind, device: ./pages}}}\n"
		manual  = "jobs: {backup: {image: x, volumes: [./pages:/p], triggers: {manual: true}}}\n"
	)
	for _, tt := range []struct{ mount, other, more, want string }{
		{"./pages/index.html:/i:ro", "volumes: [./pages:/p]", "", "bind"},
		{"./pages/index.html:/i", "volumes: [./pages:/p]", "", "bind"},
		{"./dump.sql:/i:ro", "volumes: [.:/app]", "", "bind"},
		{"./site.conf:/i", "volumes: [./pages:/p]", "", "copy"},
		{"./site.conf:/i", "volumes: [./site.conf:/i]", "", "copy"},
		{"./site.conf:/i:ro", "volumes: [./site.conf:/i, ./pages:/p]", "", "copy"},
		{"./site.conf:/i:ro", "volumes: [./site:/p, '/:/host']", "", "copy"},
		{"./pages/index.html:/i:ro", "volumes: [./pages:/p:ro]", "", "copy"},

		// A file with data.
		{"./shop.sqlite:/i:ro", "volumes: [./shop.sqlite:/i]", "", "bind"},
		{"./shop.sqlite:/i", "volumes: [./shop.sqlite:/i:ro]", "", "bind"},

		// Links, and volumes that bind a directory.
		{"./link/index.html:/i:ro", "volumes: [./pages:/p]", "", "bind"},
		{"./pages/de:/i:ro", "volumes: [./link:/p]", "", "bind"},
		{"./link:/i:ro", "volumes: [./pages:/p]", nodeDir, "bind"},
		{"./pages/index.html:/i:ro", "volumes: [bound:/p]", bound, "bind"},
		{"./pages:/i:ro", "volumes: [bound:/p]", bound, "volume"},

		// Services that are not enabled.
		{"./pages:/i:ro", "profiles: [p], volumes: [./pages:/p]", "", "copy"},
		{"./pages:/i:ro", "profiles: [p], volumes: [./pages:/p]", nodeDir, "bind"},
		{"./pages:/i:ro", "profiles: [p], volumes: [/srv/shop/pages:/p]", nodeDir, "bind"},
		{"./pages:/i:ro", "profiles: [p], volumes: [bound:/p]", nodeDir + bound, "bind"},
		{"./pages:/i:ro", "profiles: [p], pre_start: [{command: x, volumes: [./pages:/p]}]", nodeDir, "bind"},
		{"./pages:/i:ro", "volumes: []", nodeDir + manual, "bind"},
		{"./pages:/i:ro", "profiles: [p], volumes: [.:/app]", nodeDir, "copy"},
		{"./site.conf:/i", "profiles: [p], volumes: [./site.conf:/i, .:/app]", nodeDir, "copy"},
		{"./pages/index.html:/i:ro", "volumes: [/srv/shop/pages:/p]", nodeDir, "bind"},

		// Directories that can move.
		{"./pages:/i:ro", "x-orch-copies: 1, profiles: [p], volumes: [./pages:/p]", nodeDir, "volume"},
		{"./pages/index.html:/i:ro", "x-orch-copies: 1, volumes: [./pages:/p]", "", "refused"},
	} {
		dir := t.TempDir()
		testkit.Must(t, os.Symlink("pages", filepath.Join(dir, "link")))
		plan := shop(t, dir, "  other: {image: x, "+tt.other+"}\n"+tt.more, tt.mount)
		web := plan.Services[slices.IndexFunc(plan.Services, func(s compose.Service) bool { return s.Name == "web" })]

		got := "copy"
		if i := slices.IndexFunc(web.Job.Volumes, func(v api.Volume) bool { return !v.OfImage() }); i >= 0 {
			v := web.Job.Volumes[i]
			got = v.Type
			root := dir
			if strings.Contains(tt.more, nodeDir) {
				root = "/srv/shop"
			}
			source, _, _ := strings.Cut(tt.mount, ":")
			if path, want := cmp.Or(v.Directory(), v.Source), filepath.Join(root, source); path != want || len(web.Copies) > 0 {
				t.Errorf("%+v: got %s and the copies %v, want only %s", tt, path, web.Copies, want)
			}
		}
		if len(plan.Refused()) > 0 {
			got = "refused"
		}
		if got != tt.want {
			t.Errorf("%+v: got %s and %v", tt, got, plan.Findings)
		}
	}
}
