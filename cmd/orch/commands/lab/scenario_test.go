package lab_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/scenarios/experiment"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
)

func TestScenarioCommands(t *testing.T) {
	t.Chdir(t.TempDir())
	testkit.Write(t, "windows.yaml", "\ufeffquestion: x\r\nsteps:\r\n  - kil: n1\r\n")
	for line, want := range map[string]string{
		"list -o json":             `[{"name":"one-dies","question":"How long`,
		"list -o name":             "one-dies\nall-but-one\nasked-dies\n",
		"show one-dies":            "question: How long",
		"show none":                `scenario "none" not found; available: one-dies, all-but-one`,
		"run none.yaml":            "no file or built-in scenario named none.yaml",
		"run":                      "requires exactly one scenario, got 0",
		"run windows.yaml":         `windows.yaml:3: unknown step "kil"`,
		"run one-dies --nodes 3,0": "nodes is [3 0], but must be distinct numbers from 1 to 100",
		"run one-dies --repeat 0":  "repeat is 0",
		"run one-dies --dir .":     "--dir: . already exists",
		"schema":                   `"const": "heal"`,
		"diff . ":                  "requires exactly two results, got 1",
		"diff . none":              "no file or built-in scenario named none",
		"diff . .":                 ". is not a results directory",
		"report .":                 ". is not a results directory",
		"run one-dies -o name":     `-o "name": must be one of table, json`,
	} {
		got := clitest.Orch(&clitest.Fake{}, append([]string{"scenario"}, strings.Fields(line)...)...)
		if !strings.Contains(got.Out+got.Err, want) || (got.Code != 0) != (got.Out == "") || got.Code != 0 && got.Code != 2 {
			t.Errorf("orch scenario %s: got %s\nwant %q", line, got.Text(), want)
		}
	}
	if left, _ := filepath.Glob("one-dies*"); left != nil {
		t.Errorf("commands that failed left %v", left)
	}
}

func TestDiffOfSingleUnlikeRuns(t *testing.T) {
	t.Chdir(t.TempDir())
	for fault, profile := range map[string]string{"kill": "fast", "unplug": "lan"} {
		f, err := experiment.Parse("f", "question: x\nsteps: ["+fault+": n1]\n")
		testkit.Must(t, err)
		r := &results.Result{File: f, Nodes: f.Nodes}
		testkit.Must(t, r.Create(fault))

		events := []results.Event{{What: "lab." + fault}, {What: results.LabEnd}}
		testkit.Must(t, r.Add(fault, results.Run{Number: 1, Profile: profile, Events: events}))
	}

	got := clitest.Orch(&clitest.Fake{}, "scenario", "diff", "kill", "unplug")
	for _, want := range []string{"The faults differ: A has kill", "The profiles differ: A has fast", "Too few runs to compare"} {
		if !strings.Contains(got.Err, want) {
			t.Errorf("got %s\nwant %q", got.Text(), want)
		}
	}
	if got.Code != 0 || strings.Contains(got.Text(), "no difference") {
		t.Errorf("got %s\nwant exit code 0, and no claim that nothing differs", got.Text())
	}
}

func TestCommandsOpenAResultOfAnEarlierRelease(t *testing.T) {
	dir := t.TempDir()
	testkit.Must(t, os.CopyFS(dir, os.DirFS("../../../../scenarios/experiment/results/testdata/0.6.0")))
	before := testkit.Read(t, filepath.Join(dir, "runs.csv"))

	clitest.Orch(&clitest.Fake{}, "scenario", "report", dir).Want(t, 0)
	if got := testkit.Read(t, filepath.Join(dir, "runs.csv")); got != before {
		t.Errorf("got\n%s\nwant the same values as before:\n%s", got, before)
	}
	if got := clitest.Orch(&clitest.Fake{}, "scenario", "diff", dir, dir); got.Code != 0 || !strings.Contains(got.Out, "repaired") {
		t.Errorf("got %s\nwant a comparison of the repair times", got.Text())
	}
}
