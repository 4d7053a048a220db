package job_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// inShop moves the test to the directory of the project shop, and returns a cluster that runs it.
func inShop(t *testing.T) *clitest.Fake {
	t.Helper()
	clitest.Shop(t, "services:\n  web: {image: app}\n  worker: {image: app}\n  tools: {image: app, profiles: [tools]}\n")
	f := clitest.ObedientCluster("")
	clitest.Waited(t, f, "deploy").Want(t, exit.Done)
	return f
}

func TestReferencesToCompose(t *testing.T) {
	f := inShop(t)
	clitest.Orch(f, "ps").Want(t, exit.Done).WantErr(t, "")
	clitest.Orch(f, "run", "-d", "--name", "wiki", "nginx").Want(t, exit.Done)
	if got := clitest.Orch(f, "ps", "-q").Want(t, exit.Done, "project shop only, run: orch compose ps\n"); !strings.Contains(got.Out, "wiki.0") {
		t.Errorf("got\n%swant the task of wiki too", got.Transcript())
	}
	clitest.Orch(f, "ps", "-p", "shop").WantErr(t, "")
	clitest.Orch(f, "ps", "wiki").WantErr(t, "")

	clitest.Orch(f, "run", "-d", "tools", "sh", "-c", "echo $A").Want(t, exit.Done, ": orch compose run --detach tools sh -c 'echo $A'\n")
	if got := f.JobList[len(f.JobList)-1].Image; got != "tools" {
		t.Errorf("got the image %q, want tools", got)
	}
	clitest.Orch(f, "run", "-d", "-e", "A=secret", "web").Want(t, exit.Done, ": orch compose run --detach FLAGS web\n")
	for _, line := range []string{"run -d nginx", "run -d web:1", "run -d --driver process web", "run -d --like web tools"} {
		if got := clitest.Orch(f, strings.Fields(line)...); strings.Contains(got.Err, "orch compose") {
			t.Errorf("got\n%swant no word of orch compose", got.Transcript())
		}
	}

	for _, command := range []string{"logs", "stop", "restart", "rm", "rollback", "history"} {
		clitest.Orch(f, command).Want(t, exit.Usage, "project shop: orch "+command+" -p shop\n").WantCalls(t, "")
	}
	for _, command := range []string{"up", "down", "config", "build", "pull"} {
		clitest.Orch(f, command).Want(t, exit.Usage, "orch compose "+command)
	}
	t.Chdir(t.TempDir())
	clitest.Orch(f, "ps").WantErr(t, "")
	clitest.Orch(f, "logs").Want(t, exit.Usage, "orch logs --help")
}

func TestCompletionOfServices(t *testing.T) {
	f := inShop(t)
	clitest.Orch(f, "run", "-d", "--name", "wiki", "nginx").Want(t, exit.Done)
	for line, want := range map[string]string{
		"exec we":            "web web.0",
		"logs web wo":        "worker worker.0",
		"stop w":             "web wiki worker",
		"stop -p shop ":      "web worker",
		"stop -p other w":    "",
		"scale wo":           "worker=",
		"run --like w":       "web wiki worker",
		"run --like t":       "tools",
		"api-token create w": "",
		"start --profile ":   "fast lan",
		"deploy --profile l": "",
	} {
		out := clitest.Orch(f, strings.Split("__complete "+line, " ")...).Out
		offered, _, _ := strings.Cut(out, ":")
		if got := strings.Join(slices.Sorted(strings.FieldsSeq(offered)), " "); got != want {
			t.Errorf("%q: got %q, want %q", line, got, want)
		}
	}
}

func TestDollarInAPasswordIsNotShown(t *testing.T) {
	clitest.Shop(t, "services:\n  web: {image: app, env_file: .env}\n")
	testkit.Write(t, ".env", "URL=${HOST}\nPASSWORD=pa$s3cret\n")
	got := clitest.Waited(t, clitest.ObedientCluster(""), "deploy")
	got.Want(t, exit.Done, `"HOST" variable is not set`, ".env:2: the word after $")
	if strings.Contains(got.Err, "s3cret") {
		t.Errorf("got\n%swant no part of the password", got.Err)
	}
}

func TestRunWithShortHostname(t *testing.T) {
	f := clitest.NewCluster(nil)
	help := clitest.Orch(f, "run", "--help").Out
	for line, want := range map[string]bool{"run -h": false, "run -h nginx": false, "run -d -h db1 postgres": true} {
		r := clitest.Orch(f, strings.Fields(line)...).Want(t, exit.Done).WantOut(t, help).WantCalls(t, "")
		if got := strings.Contains(r.Err, "--hostname NAME"); got != want {
			t.Errorf("%s: got the warning %t, want %t: %q", line, got, want, r.Err)
		}
	}
}

func TestDoubtfulEnvFile(t *testing.T) {
	file := clitest.Save(t, `export A=s3cret
B = s3cret
C="s3cret"
D='s3cret'
# E="s3cret"
F=s3cret # of the shop
G=${s3cret}
H: s3cret
exported=s3cret a#b "c" $d
`)
	f := clitest.NewCluster(nil)
	got := clitest.Orch(f, "run", "-d", "--env-file", file, "nginx")
	got.Want(t, exit.Done, "line 1: export", "line 2: spaces", "lines 3-4: quotes",
		"line 6: text after #", "line 7: ${", "line 8: missing =")
	if strings.Contains(got.Err, "s3cret") || strings.Count(got.Err, "warning: --env-file "+file) != 6 {
		t.Errorf("got\n%swant six warnings without a value", got.Err)
	}
	want := map[string]string{
		"export A": "s3cret", "B ": " s3cret", "C": `"s3cret"`, "D": "'s3cret'", "F": "s3cret # of the shop", "G": "${s3cret}",
		"exported": `s3cret a#b "c" $d`,
	}
	if len(f.JobList) != 1 || !maps.Equal(f.JobList[0].Env, want) {
		t.Errorf("got the jobs %+v, want one with %q", f.JobList, want)
	}

	got = clitest.Orch(f, "run", "--env-file", clitest.Save(t, "A=1\n=s3cret\n"), "nginx").Want(t, exit.Usage, "line 2")
	if strings.Contains(got.Err, "s3cret") {
		t.Errorf("got %q, want no value", got.Err)
	}
	clitest.Orch(f, "exec", "--env-file", clitest.Save(t, "A=1\nB='2'\n"), "-e", "A=3", "web.0", "0").
		Want(t, exit.Done, "line 2: quotes").WantCalls(t, `web.0 ["0"] map[A:3 B:'2']`)
}
