package compose_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// A service with x-orch-copies can leave this machine, with the directories that it mounts.
func TestMoving(t *testing.T) {
	for _, tt := range []struct{ name, volumes, other, refused string }{
		{"a directory", `["./data:/data"]`, `[]`, ""},
		{"with a file in it that is copied", `["./data:/data", "./data/app.conf:/etc/app.conf:ro"]`, `[]`, ""},
		{"that another service mounts too", `["./data:/data"]`, `["./data:/backup:ro"]`, ""},
		{"two directories, of which one has the other", `["./data:/data"]`, `["./data/more:/more"]`, "data/more, which is mounted too"},
		{"a file that programs write", `["./data/app.db:/app.db"]`, `[]`, "app.db is a file"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			file := "services:\n  db: {image: db, x-orch-copies: 1, volumes: " + tt.volumes + "}\n  other: {image: other, volumes: " + tt.other + "}\n"
			for name, content := range map[string]string{"compose.yaml": file, "data/app.conf": "a = 1\n", "data/app.db": "\x00"} {
				put(t, filepath.Join(dir, name), content, 0o644)
			}
			plan := compose.Make(read(t, dir, compose.Source{}))
			refused := ""
			for _, f := range plan.Refused() {
				refused += f.String()
			}
			if tt.refused != "" {
				if !strings.Contains(refused, tt.refused) {
					t.Errorf("refused: %q, want %q", refused, tt.refused)
				}
				return
			}
			for _, s := range plan.Services {
				if s.Here() != "" || refused != "" || len(s.Job.Volumes) > 0 && s.Job.Volumes[0].Directory() != filepath.Join(dir, "data") {
					t.Errorf("%s stays here since %s; it mounts %+v; refused: %s", s.Name, s.Here(), s.Job.Volumes, refused)
				}
			}
			if got := plan.Services[0].Job.Copies; got != 1 {
				t.Errorf("db has %d copies, want 1", got)
			}
		})
	}
}

// Two directories never get the same volume, or a service would find the data of one in both.
func TestMovingNames(t *testing.T) {
	const file = "services:\n  db: {image: db, x-orch-copies: 0, volumes: ['/srv/a_b:/1', '/srv/a/b:/2', '/srv/a b:/3', '/q:/4']}\n"
	plan, seen := planOf(t, file), map[string]string{}
	for _, v := range plan.Services[0].Job.Volumes {
		if other := seen[v.Source]; other != "" {
			t.Errorf("%s and %s are both the volume %s", other, v.Directory(), v.Source)
		}
		seen[v.Source] = v.Directory()
	}
	if len(seen) != 4 || len(plan.Refused()) > 0 {
		t.Errorf("the volumes are %v, refused: %v", seen, plan.Refused())
	}
}
