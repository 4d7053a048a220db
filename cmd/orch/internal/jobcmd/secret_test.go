package jobcmd_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestSecretCommands(t *testing.T) {
	file := clitest.Save(t, "port=5432")
	f := clitest.NewCluster(nil)
	f.SecretValues = map[string]string{}
	for _, c := range []struct {
		line, stdin string
		code        int
		out, err    string // part of what it prints
	}{
		{"secret create pin", "hunter2\n", exit.Done, "pin\n", ""},
		{"secret create pin -", "hunter3\n", exit.Done, "pin\n", ""},
		{"secret create conf " + file, "", exit.Done, "conf\n", ""},
		{"secret create pin", "", exit.Usage, "", "the value is empty"},
		{"secret create a/b", "x", exit.Usage, "", "not the name of a secret"},
		{"secret create big", strings.Repeat("x", api.MaxSecretSize+1), exit.Usage, "", "more than 512000 bytes"},
		{"secret create pin " + file + ".no", "", exit.Usage, "", "no such file"},
		{"secret create", "x", exit.Usage, "", "orch secret create SECRET [FILE|-]"},
		{"login ghcr.io -u deploy --password-stdin", "s3cret\n", exit.Done, "", "all nodes pull from ghcr.io as deploy"},
		{"login https://index.docker.io/v1/ -u deploy --password-stdin", "s3cret", exit.Done, "", "docker.io"},
		{"login ghcr.io --password-stdin", "s3cret", exit.Usage, "", "-u USER"},
		{"login ghcr.io -u deploy", "s3cret", exit.Usage, "", "--password-stdin"},
		{"login a_b -u deploy --password-stdin", "s3cret", exit.Usage, "", "not the address of a registry"},
		{"secret ls", "", exit.Done, "login@ghcr.io", ""},
		{"logout ghcr.io", "", exit.Done, "", ""},
		{"logout ghcr.io", "", exit.NotFound, "", "the cluster has no login for ghcr.io"},
		{"secret rm pin nosuch", "", exit.NotFound, "pin\n", "cannot remove nosuch"},
	} {
		got := clitest.Call(f, clitest.Setup{Stdin: c.stdin, Args: strings.Fields(c.line)})
		if got.Code != c.code || !strings.Contains(got.Out, c.out) || !strings.Contains(got.Err, c.err) {
			t.Errorf("%s: got %s, want exit %d, %q and %q", c.line, got.Text(), c.code, c.out, c.err)
		}
		if all := got.Text(); strings.Contains(all, "hunter") || strings.Contains(all, "s3cret") {
			t.Errorf("%s prints a secret: %s", c.line, all)
		}
	}
	want := map[string]string{"conf": "port=5432", "login@docker.io": `{"username":"deploy","password":"s3cret"}`}
	if !maps.Equal(f.SecretValues, want) {
		t.Errorf("the cluster has the secrets %q, want %q", f.SecretValues, want)
	}
}

// A project that is removed with its data takes along what orch deploy has stored for it.
func TestRemoveWithValues(t *testing.T) {
	f := clitest.ExampleCluster()
	f.JobList[0].Labels = map[string]string{api.LabelProject: "shop"}
	f.JobList[0].Secrets = []api.SecretFile{{Secret: "shop_key"}, {Secret: "shared"}}
	f.SecretValues = map[string]string{"shop_key": "x", "shared": "y"}
	f.JobList[0].Volumes = []api.Volume{{Type: "volume", Source: "theirs", Target: "/theirs", External: true},
		{Type: "volume", Source: "own", Target: "/own"}}
	f.VolumeList = []api.VolumeCopy{{Name: "own", Jobs: []string{f.JobList[0].Name}}, {Name: "theirs", Jobs: []string{f.JobList[0].Name}}}
	got := clitest.Call(f, clitest.Setup{Args: []string{"rm", "-d", "--volumes", f.JobList[0].Name}})
	if want := map[string]string{"shared": "y"}; got.Code != exit.Done || !maps.Equal(f.SecretValues, want) {
		t.Errorf("got %s, and the secrets %q are left, want %q", got.Text(), f.SecretValues, want)
	}
	if len(f.VolumeList) != 1 || f.VolumeList[0].Name != "theirs" || !strings.Contains(got.Err, "theirs stays: it is external") {
		t.Errorf("got %s, and the volumes %+v are left, want only the external one", got.Text(), f.VolumeList)
	}
}
