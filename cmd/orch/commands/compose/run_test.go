package compose

import (
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
)

func TestTranslationOfRun(t *testing.T) {
	job := api.Job{Name: "shop-web", Ports: []api.Port{
		{Published: 8080, Target: 80, Protocol: "tcp", Mode: api.PortIngress},
		{Published: 53, Target: 53, Protocol: "udp", HostIP: "::1"},
	}}
	for _, want := range []struct {
		run
		line  line
		notes int
	}{
		{run{stdin: true}, line{"--interactive", "--tty=true", "--", "ls"}, 0},
		{run{detach: true}, line{"--detach", "--", "ls"}, 0},
		{run{noTTY: true, name: "x"}, line{"--tty=false", "--name=x", "--", "ls"}, 1},
		{run{entrypoint: new(`sh -c 'cd /; "$0"'`)}, line{"--tty=true", "--entrypoint=sh", "--", "-c", `cd /; "$0"`, "ls"}, 0},
		{run{entrypoint: new("")}, line{"--tty=true", "--entrypoint=", "--", "ls"}, 0},
		{run{servicePorts: true, useAliases: true},
			line{"--tty=true", "--ingress=8080:80/tcp", "--publish=[::1]:53:53/udp", "--network-alias=web", "--", "ls"}, 0},
	} {
		got, err := want.translate(job, "web", []string{"ls"}, true)
		testkit.Must(t, err)
		shown := got.steps[0].commandLine()
		if !slices.Equal(shown, line{"run", "--like=shop-web"}.with(want.line...)) || len(got.notes) != want.notes {
			t.Errorf("got %q and %q, want %q and %d notes", shown, got.notes, want.line, want.notes)
		}
	}
}
