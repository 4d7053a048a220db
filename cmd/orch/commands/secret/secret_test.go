package secret_test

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
		{"secret set pin -", "hunter3\n", exit.Done, "pin\n", "Restarting with the new value: db"},
		{"secret create conf " + file, "", exit.Done, "conf\n", ""},
		{"secret create pin", "", exit.Usage, "", "the value is empty"},
		{"secret create a/b", "x", exit.Usage, "", "not a valid secret name"},
		{"secret create big", strings.Repeat("x", api.MaxSecretSize+1), exit.Usage, "", "larger than 512000 bytes"},
		{"secret create pin " + file + ".no", "", exit.Usage, "", "no such file"},
		{"secret create", "x", exit.Usage, "", "orch secret create SECRET [FILE|-]"},
		{"login ghcr.io -u deploy --password-stdin", "s3cret\n", exit.Done, "", "all nodes pull from ghcr.io as deploy"},
		{"login https://index.docker.io/v1/ -u deploy --password-stdin", "s3cret", exit.Done, "", "docker.io"},
		{"login ghcr.io --password-stdin", "s3cret", exit.Usage, "", "-u USER"},
		{"login ghcr.io -u deploy", "s3cret", exit.Usage, "", "--password-stdin"},
		{"login a_b -u deploy --password-stdin", "s3cret", exit.Usage, "", "invalid registry address"},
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
