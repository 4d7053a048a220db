package docker_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker"
)

func TestResolvers(t *testing.T) {
	dir := t.TempDir()
	config, machine := filepath.Join(dir, "daemon.json"), filepath.Join(dir, "resolv.conf")
	for _, c := range []struct {
		config, machine string
		want            []string
	}{
		{"", "", nil},
		{"", "search lan\nnameserver 192.0.2.1\nnameserver 2001:db8::1\n", []string{"192.0.2.1:53", "[2001:db8::1]:53"}},
		{`{"debug":true}`, "nameserver 192.0.2.1\n", []string{"192.0.2.1:53"}},
		{`{"dns":["192.0.2.2"]}`, "nameserver 192.0.2.1\n", []string{"192.0.2.2:53"}},
	} {
		for path, text := range map[string]string{config: c.config, machine: c.machine} {
			_ = os.Remove(path)
			if text == "" {
				continue
			}
			testkit.Write(t, path, text)
		}
		if got := docker.Resolvers(config, machine); !slices.Equal(got, c.want) {
			t.Errorf("with the configuration %q and the machine's %q: %q, want %q", c.config, c.machine, got, c.want)
		}
	}
}
