package docker

import (
	"fmt"
	"testing"

	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api"
)

func TestOptionsOfMountsAndVariables(t *testing.T) {
	p := plan{config: &container.Config{Env: []string{"SET=1"}}, host: &container.HostConfig{}}
	p.confine(api.Access{Volumes: []api.Volume{
		{Type: "bind", Source: "/", Target: "/host"},
		{Type: "volume", Source: "data", Target: "/data"},
	}}, false)
	p.apply(api.ContainerOptions{
		UnsetEnv: []string{"MODE", "SET"}, NoCopy: []string{"/data"}, Propagation: map[string]string{"/host": "rslave"},
	})

	got := fmt.Sprintf("%v %s %t", p.config.Env, p.host.Mounts[0].BindOptions.Propagation, p.host.Mounts[1].VolumeOptions.NoCopy)
	if want := "[SET=1 MODE] rslave true"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
