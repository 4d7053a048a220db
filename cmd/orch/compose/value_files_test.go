package compose

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
)

func TestPermissionsInTask(t *testing.T) {
	for _, c := range []struct {
		uid  int
		mode fs.FileMode
		want api.SecretFile
	}{
		{0, 0o600, api.SecretFile{}},
		{1000, 0o664, api.SecretFile{}},
		{1000, 0o755, api.SecretFile{Mode: 0o555}},
		{0, 0o700, api.SecretFile{Mode: 0o555}},
		{70, 0o600, api.SecretFile{UID: 70, GID: 7, Mode: 0o600}},
		{70, 0o755, api.SecretFile{UID: 70, GID: 7, Mode: 0o755}},
		{70, 0, api.SecretFile{UID: 70, GID: 7, Mode: 0o400}},
	} {
		if got := permissionsInTask(c.uid, 7, c.mode, []int{0, 1000}); got != c.want {
			t.Errorf("owner %d and mode %o: got %+v, want %+v", c.uid, c.mode, got, c.want)
		}
	}
}

func TestKeysOverridePermissionsOfFile(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "compose.yaml")
	testkit.Write(t, name, `services:
  web: {image: x, configs: [start], secrets: [{source: key, uid: "5", mode: 0400}]}
configs: {start: {file: start.sh}}
secrets: {key: {file: start.sh}}
`)
	testkit.Write(t, filepath.Join(dir, "start.sh"), "true")
	testkit.Must(t, os.Chmod(filepath.Join(dir, "start.sh"), 0o700))

	p, err := Load(t.Context(), Source{Files: []string{name}, Project: "shop"})
	testkit.Must(t, err)
	got := [2]api.SecretFile(Make(p).Services[0].Job.Secrets)
	want := [2]api.SecretFile{
		{Secret: "shop_key", Path: "/run/secrets/key", UID: 5, Mode: 0o400},
		{Secret: "shop_start", Path: "/start", Mode: 0o555},
	}
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
