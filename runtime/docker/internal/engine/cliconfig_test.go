package engine

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"testing"

	"github.com/docker/docker/client"

	"github.com/exitae337/orchestergo/api/testkit"
)

// TestConfigWithoutHome has no $HOME, as services of systemd.
func TestConfigWithoutHome(t *testing.T) {
	t.Setenv("DOCKER_CONFIG", "")
	t.Setenv("HOME", "")
	setHome()
	u, err := user.Current()
	if err != nil {
		t.Skipf("this user has no entry in the system's list: %v", err)
	}
	if got, err := configPath(); got != filepath.Join(u.HomeDir, ".docker", "config.json") || err != nil {
		t.Errorf("got %s, %v, want it in %s", got, err, u.HomeDir)
	}
}

func TestMissingEngineNamesTheDockerContext(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("DOCKER_CONFIG", dir)
	meta := filepath.Join(dir, "contexts", "meta", fmt.Sprintf("%x", sha256.Sum256([]byte("rootless"))))
	testkit.Must(t, os.MkdirAll(meta, 0o700))
	testkit.Write(t, filepath.Join(meta, "meta.json"), `{"Endpoints":{"docker":{"Host":"unix:///run/user/7/docker.sock"}}}`)
	testkit.Write(t, filepath.Join(dir, "config.json"), `{"currentContext":"rootless"}`)

	e := &Engine{host: client.DefaultDockerHost} // it is never dialed
	for variable, want := range map[string]string{"": "DOCKER_HOST=unix:///run/user/7/docker.sock", "default": "DOCKER_HOST"} {
		t.Setenv("DOCKER_CONTEXT", variable)
		if got := e.suggestOtherEngine(os.ErrNotExist).Error(); !strings.HasSuffix(got, want) {
			t.Errorf("DOCKER_CONTEXT=%s: got %q, want the suffix %q", variable, got, want)
		}
	}
}
