package compose_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// A service with x-orch-copies can leave this machine, with the directories that it mounts.
func TestMoving(t *testing.T) {
	for _, tt := range []struct{ name, volumes, other, refused string }{
		{"a directory", `["./data:/data"]`, `[]`, ""},
		{"with a file in it that is copied", `["./data:/data", "./data/app.conf:/etc/app.conf:ro"]`, `[]`, ""},
		{"that another service mounts too", `["./data:/data"]`, `["./data:/backup:ro"]`, ""},
		{"two directories, of which one has the other", `["./data:/data"]`, `["./data/more:/more"]`, "data/more are nested"},
		{"a file that programs write", `["./data/app.db:/app.db"]`, `[]`, "app.db is a file"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			file := "services:\n  db: {image: db, x-orch-copies: 1, volumes: " +
				tt.volumes + "}\n  other: {image: other, volumes: " + tt.other + "}\n"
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

// The advice to use a named volume instead would be wrong, and one error is enough for two directories.
func TestMovingIsRefusedOnce(t *testing.T) {
	for volumes, want := range map[string]string{
		`["./data:/data", "./data/more:/more"]`: "are nested",
		`["./data/more:/more", "./data:/data"]`: "are nested",
		`["./data/app.db:/app.db"]`:             "is a file",
	} {
		dir := t.TempDir()
		put(t, filepath.Join(dir, "data/app.db"), "\x00", 0o644)
		put(t, filepath.Join(dir, "compose.yaml"), "services:\n  db: {image: db, x-orch-copies: 1, volumes: "+volumes+"}\n", 0o644)
		if got := compose.Make(read(t, dir, compose.Source{})).Refused(); len(got) != 1 || !strings.Contains(got[0].Text, want) {
			t.Errorf("%s: refused: %v, want only %q", volumes, got, want)
		}
	}
}

func TestCopiesOfTheProjectDirectoryGetAWarning(t *testing.T) {
	const named = "\nvolumes:\n  v: {x-orch-copies: 1, driver_opts: {type: none, o: bind, device: DIR}}"
	for service, warns := range map[string]bool{
		`x-orch-copies: 1, volumes: [".:/data"]}`:       true,
		`x-orch-copies: 1, volumes: ["..:/data"]}`:      true,
		`x-orch-copies: 1, volumes: ["../link:/data"]}`: true,
		`volumes: ["v:/data"]}` + named:                 true,
		`x-orch-copies: 1, volumes: ["./data:/data"]}`:  false,
		`x-orch-copies: 1, volumes: ["../sh:/data"]}`:   false,
		`x-orch-copies: 0, volumes: [".:/data"]}`:       false, // the old directory stays as it is
		`volumes: [".:/data"]}`:                         false,
	} {
		dir := filepath.Join(t.TempDir(), "shop")
		put(t, filepath.Join(dir, "compose.yaml"), "services:\n  db: {image: db, "+strings.ReplaceAll(service, "DIR", dir)+"\n", 0o644)
		testkit.Must(t, os.Symlink(dir, filepath.Join(dir, "../link")))
		plan := compose.Make(read(t, dir, compose.Source{}))
		if got := fmt.Sprint(plan.Findings); strings.Contains(got, "will be emptied on this host") != warns || len(plan.Refused()) > 0 {
			t.Errorf("%s: got %s; want no refusal, and a warning: %t", service, got, warns)
		}
	}
}
