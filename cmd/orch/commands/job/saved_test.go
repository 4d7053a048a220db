package job_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// TestSavedJobs runs a job from files as people save them.
func TestSavedJobs(t *testing.T) {
	const job, variables = "{\n\"name\": \"web\",\n\"image\": \"nginx\"}\n", "# für web\nGREETING=Grüße\nLEVEL=\"2\" \n"
	const inYAML = "# für web\nname: web\nimage: nginx\n"
	for name, form := range map[string]func(string) string{
		"plain":             func(s string) string { return s },
		"byte-order mark":   func(s string) string { return "\ufeff" + s },
		"PowerShell":        func(s string) string { return clitest.PowerShell(strings.ReplaceAll(s, "\n", "\r\n")) },
		"old Mac line ends": func(s string) string { return strings.ReplaceAll(s, "\n", "\r") },
	} {
		for _, s := range []clitest.Setup{
			{Args: []string{"-f", clitest.Save(t, form(job))}},
			{Args: []string{"-f", "-"}, Stdin: form(job)},
			{Args: []string{"-f", clitest.Save(t, form(inYAML))}},
			{Args: []string{"-f", "-"}, Stdin: form(inYAML)},
		} {
			f := clitest.NewCluster(nil)
			s.Args = append([]string{"run", "-d", "--env-file", clitest.Save(t, form(variables))}, s.Args...)
			got := clitest.Call(f, s)
			want := map[string]string{"GREETING": "Grüße", "LEVEL": `"2" `}
			if got.Code != 0 || len(f.JobList) != 1 || f.JobList[0].Image != "nginx" || !maps.Equal(f.JobList[0].Env, want) {
				t.Errorf("%s: got %s and the jobs %+v, want nginx with %v", name, got.Text(), f.JobList, want)
			}
		}
	}
}

// The end of a file is never lost.
func TestLongEnvFile(t *testing.T) {
	f := clitest.NewCluster(nil)
	got := clitest.Orch(f, "run", "-d", "--env-file", clitest.Save(t, strings.Repeat("# a comment\n", 50_000)+"LAST=1\n"), "nginx")
	if got.Code != 0 || len(f.JobList) != 1 || f.JobList[0].Env["LAST"] != "1" {
		t.Errorf("600 kB: got %s and the jobs %+v, want LAST=1", got.Text(), f.JobList)
	}
}

// TestFilesThatAreNotText wants the line and the cause.
func TestFilesThatAreNotText(t *testing.T) {
	for _, c := range []struct{ flag, saved, want string }{
		{"--env-file", "A=1\nDB_PASSWORD=Gr\xfc\xdfe\n", "line 2 is not valid UTF-8"},
		{"-f", "{\"image\":\n\"nginx\",\"command\":[\"echo\",\"Cr\xe8me\"]}", "line 2 is not valid UTF-8"},
		{"--env-file", strings.Repeat("A=1\n", 300_000), "input exceeds the limit of 1048576 bytes"},
		{"-f", strings.Repeat(" ", 1<<20) + "{}", "input exceeds the limit of 1048576 bytes"},
	} {
		file := clitest.Save(t, c.saved)
		clitest.Orch(clitest.NewCluster(nil), "run", "-d", c.flag, file, "nginx").Want(t, exit.Usage, file+": "+c.want).WantCalls(t, "")
	}
}

// As with docker, a variable without a value is passed as it is set
// here, also if it is empty, and left out if it is not set.
func TestVariablesFromHere(t *testing.T) {
	f := clitest.NewCluster(nil)
	got := clitest.Call(f, clitest.Setup{Env: map[string]string{"EMPTY": "", "FULL": "a=b", "FULLER": "x"},
		Args: []string{"run", "-d", "-e", "EMPTY", "-e", "MISSING", "--env-file", clitest.Save(t, "FULL\nGONE\n"), "nginx"}})
	if want := map[string]string{"EMPTY": "", "FULL": "a=b"}; got.Code != 0 || len(f.JobList) != 1 || !maps.Equal(f.JobList[0].Env, want) {
		t.Errorf("got %s and the jobs %+v, want the variables %v", got.Text(), f.JobList, want)
	}
}

// What inspect prints is a job for run.
func TestInspectAndRun(t *testing.T) {
	f := clitest.ExampleCluster()
	printed := clitest.Orch(f, "inspect", "web")
	want, err := f.Job(t.Context(), "web")
	testkit.Must(t, err)
	f = clitest.NewCluster(nil)
	got := clitest.Orch(f, "run", "-d", "-f", clitest.Save(t, clitest.PowerShell(printed.Out)))
	if got.Code != 0 || len(f.JobList) != 1 || len(f.JobList[0].Differs(want)) > 0 {
		t.Errorf("got %s and the jobs %+v, want %+v", got.Text(), f.JobList, want)
	}
}

func TestJobFileMistakes(t *testing.T) {
	t.Chdir(t.TempDir())
	testkit.Write(t, "job.yaml", "name: web\nimge: nginx\n")
	testkit.Write(t, "stack.yaml", "services: {web: {image: nginx}}\n")
	f := clitest.NewCluster(nil)

	clitest.Orch(f, "run", "-f", "job.yaml").Want(t, exit.Usage, "job.yaml: line 2: imge: is not a known field; did you mean image?")
	clitest.Orch(f, "run", "-f", "stack.yaml").Want(t, exit.Usage, "orch deploy")
	clitest.Orch(f, "run", "-d", "job.yaml").Want(t, exit.Done, "orch run -f job.yaml")
	if got := clitest.Orch(f, "run", "-d", "other.yaml").Want(t, exit.Done).Text(); strings.Contains(got, "run -f") {
		t.Errorf("got %s, want no hint for a file that does not exist", got)
	}
}

func TestInvalidJobFileNamesLines(t *testing.T) {
	t.Chdir(t.TempDir())
	testkit.Write(t, "bad.yaml", "name: web\nimage: nginx\npull: sometimes\n")
	testkit.Write(t, "port.yaml", "image: nginx\nports:\n  - published: 80\n    target: 70000\n")
	testkit.Write(t, "good.yaml", "name: web\nimage: nginx\npull: never\n")
	testkit.Write(t, "bad.json", `{"name": "web", "image": "nginx", "pull": "sometimes"}`)
	run := func(args string) []string { return strings.Fields("run -f " + args) }
	f := clitest.NewCluster(nil)

	for args, want := range map[string]string{
		"bad.yaml":               "bad.yaml: line 3 for pull",
		"bad.yaml --name a/b":    "bad.yaml: line 3 for pull",
		"port.yaml":              "port.yaml: line 4 for ports/0/target",
		"bad.yaml --pull often":  "",
		"good.yaml --pull often": "",
		"bad.json":               "",
	} {
		printed := clitest.Orch(f, run(args)...).Want(t, exit.Usage, "the job is not valid").Err
		_, got, _ := strings.Cut(printed, " (see ")
		got, _, _ = strings.Cut(got, ")")
		if got != want {
			t.Errorf("%s: got %s, want the location %q", args, printed, want)
		}
	}

	got, want := clitest.Orch(f, run("bad.yaml -o json")...), clitest.Orch(f, run("bad.json -o json")...)
	if got.Out+got.Err != want.Out+want.Err {
		t.Errorf("as JSON: got %s, want %s", got.Text(), want.Text())
	}

	clitest.Orch(f, run("bad.yaml --rm")...).Want(t, exit.NoExec, "bad.yaml: line 3 for pull")
	clitest.Orch(f, run("good.yaml --update-max-failure-ratio NaN")...).Want(t, exit.Usage, "the job is not valid")
	clitest.Orch(f, run("bad.yaml -d --pull never")...).Want(t, exit.Done)
}
