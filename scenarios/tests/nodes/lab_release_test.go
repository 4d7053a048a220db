package nodes_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/experiment"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// The scenario files and result folders of a release still run and compare, and its traces are
// placed as before.
func TestLabFilesOfRelease(t *testing.T) {
	t.Parallel() // its subtests take turns
	for _, release := range releasetest.Since(releasetest.V05) {
		t.Run(release.Version, func(t *testing.T) { checkLabFilesOf(t, release) })
	}
}

func checkLabFilesOf(t *testing.T, release releasetest.Release) {
	rig.Parallel(t)
	testkit.Integration(t)
	released := release.Binary(t)
	current, err := rig.OrchBinary()
	must(t, err)

	dir := t.TempDir()
	run := func(binary, args string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), binary, strings.Fields(args)...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("orch %s: %v\n%s", args, err, out)
		}
		return string(out)
	}

	for name := range strings.FieldsSeq(run(released, "scenario list -o name")) {
		_, err := experiment.Parse(name, run(released, "scenario show "+name))
		must(t, err)
	}

	// Since 0.6.0, the scenario cuts the power, which needs root and takes longer.
	quick := strings.NewReplacer("unplug:", "kill:", "profile: lan", "profile: fast")
	testkit.Write(t, filepath.Join(dir, "mine.yaml"), quick.Replace(run(released, "scenario show one-dies")))

	run(released, "scenario run mine.yaml --nodes 3 --repeat 1 --dir old")
	figures := run(current, "scenario run old/scenario.yaml --nodes 3 --repeat 1 --dir new -o csv")
	rig.Says(t, "the columns", figures, "case,measure,runs,median,low,high,p90,max,fault,profile\n")
	rig.Says(t, "the conditions", figures, ",kill,fast\n")

	run(current, "scenario report old")
	comparison := run(current, "scenario diff old new")
	rig.Says(t, "the comparison", comparison, "repaired")
	warnings := 0
	if release == releasetest.V05 || release == releasetest.V06 {
		rig.Says(t, "the comparison", comparison, "measuring rules differ")
		warnings = 1
	}
	if strings.Count(comparison, "warning") != warnings {
		t.Errorf("got\n%s\nwant %d warnings", comparison, warnings)
	}

	// So many nodes make auctions use a shortlist.
	testkit.Write(t, filepath.Join(dir, "nodes.csv"), "cpus,memory\n"+strings.Repeat("8,16GiB\n4,32GiB\n", 15))
	testkit.Write(t, filepath.Join(dir, "tasks.csv"), "cpus,memory\n3,1GiB\n1,7GiB\n0.7,2GiB\n")
	const simulate = "simulate --nodes nodes.csv --tasks tasks.csv -o json"
	want, _, _ := strings.Cut(run(released, simulate), `,"decisions_per_second"`)
	if got := run(current, simulate); !strings.HasPrefix(got, want) {
		t.Errorf("orch simulate: got %s, want it to start with %s", got, want)
	}
}
