package main

import (
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// save writes a file, and returns its name.
func save(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "saved")
	testkit.Write(t, file, text)
	return file
}

// TestSavedJobs runs a job from files as people save them.
func TestSavedJobs(t *testing.T) {
	const job, variables = "{\n\"name\": \"web\",\n\"image\": \"nginx\"}\n", "# für web\nGREETING=Grüße\nLEVEL=\"2\" \n"
	for name, form := range map[string]func(string) string{
		"plain":             func(s string) string { return s },
		"byte-order mark":   func(s string) string { return "\ufeff" + s },
		"PowerShell":        func(s string) string { return powerShell(strings.ReplaceAll(s, "\n", "\r\n")) },
		"old Mac line ends": func(s string) string { return strings.ReplaceAll(s, "\n", "\r") },
	} {
		for _, s := range []setup{
			{args: []string{"-f", save(t, form(job))}},
			{args: []string{"-f", "-"}, stdin: form(job)},
		} {
			f := newCluster(nil)
			s.args = append([]string{"run", "-d", "--env-file", save(t, form(variables))}, s.args...)
			got := call(f, s)
			want := map[string]string{"GREETING": "Grüße", "LEVEL": `"2" `}
			if got.code != 0 || len(f.jobs) != 1 || f.jobs[0].Image != "nginx" || !maps.Equal(f.jobs[0].Env, want) {
				t.Errorf("%s: got %s and the jobs %+v, want nginx with %v", name, got.text(), f.jobs, want)
			}
		}
	}
}

// The end of a file is never lost.
func TestLongEnvFile(t *testing.T) {
	f := newCluster(nil)
	got := orch(f, "run", "-d", "--env-file", save(t, strings.Repeat("# a comment\n", 50_000)+"LAST=1\n"), "nginx")
	if got.code != 0 || len(f.jobs) != 1 || f.jobs[0].Env["LAST"] != "1" {
		t.Errorf("600 kB: got %s and the jobs %+v, want LAST=1", got.text(), f.jobs)
	}
}

// TestFilesThatAreNotText wants the line and the cause.
func TestFilesThatAreNotText(t *testing.T) {
	for _, c := range []struct{ flag, saved, want string }{
		{"--env-file", "A=1\nDB_PASSWORD=Gr\xfc\xdfe\n", "line 2 is not text in UTF-8"},
		{"-f", "{\"image\":\n\"nginx\",\"command\":[\"echo\",\"Cr\xe8me\"]}", "line 2 is not text in UTF-8"},
		{"--env-file", strings.Repeat("A=1\n", 300_000), "it is larger than the limit of 1048576 bytes"},
		{"-f", strings.Repeat(" ", 1<<20) + "{}", "it is larger than the limit of 1048576 bytes"},
	} {
		file := save(t, c.saved)
		orch(newCluster(nil), "run", "-d", c.flag, file, "nginx").want(t, exit.Usage, file+": "+c.want).wantCalls(t, "")
	}
}

// As with docker, a variable without a value is passed as it is set
// here, also if it is empty, and left out if it is not set.
func TestVariablesFromHere(t *testing.T) {
	f := newCluster(nil)
	got := call(f, setup{env: map[string]string{"EMPTY": "", "FULL": "a=b", "FULLER": "x"},
		args: []string{"run", "-d", "-e", "EMPTY", "-e", "MISSING", "--env-file", save(t, "FULL\nGONE\n"), "nginx"}})
	if want := map[string]string{"EMPTY": "", "FULL": "a=b"}; got.code != 0 || len(f.jobs) != 1 || !maps.Equal(f.jobs[0].Env, want) {
		t.Errorf("got %s and the jobs %+v, want the variables %v", got.text(), f.jobs, want)
	}
}

// What inspect prints is a job for run.
func TestInspectAndRun(t *testing.T) {
	f := exampleCluster()
	printed := orch(f, "inspect", "web")
	want, err := f.Job(t.Context(), "web")
	testkit.Must(t, err)
	f = newCluster(nil)
	got := orch(f, "run", "-d", "-f", save(t, powerShell(printed.out)))
	if got.code != 0 || len(f.jobs) != 1 || len(f.jobs[0].Differs(want)) > 0 {
		t.Errorf("got %s and the jobs %+v, want %+v", got.text(), f.jobs, want)
	}
}
