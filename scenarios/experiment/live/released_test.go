package live_test

import (
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/experiment"
	"github.com/exitae337/orchestergo/scenarios/experiment/live"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
)

// Results are compared by the names of their cases, so these must not change either.
func TestScenariosOfAnEarlierRelease(t *testing.T) {
	binary := orchBinary(t)
	t.Parallel()
	names, err := filepath.Glob(filepath.Join(releasetest.V06.Source(t), "scenarios/experiment/builtin/*.yaml"))
	testkit.Must(t, err)
	files := map[string]experiment.File{}
	for _, name := range names {
		files[filepath.Base(name)], err = experiment.Parse(name, testkit.Read(t, name))
		testkit.Must(t, err)
	}

	var got []string
	for _, c := range files["many-die.yaml"].Cases() {
		got = append(got, c.Name)
	}
	if want := []string{"nodes=3 dead=1", "nodes=3 dead=2", "nodes=7 dead=1", "nodes=7 dead=2"}; !slices.Equal(got, want) {
		t.Fatalf("got the cases %q, want %q", got, want)
	}

	old, err := results.Read("../results/testdata/0.6.0")
	testkit.Must(t, err)
	events, err := live.Run(t.Context(), live.Config{Binary: binary}, old.File.Cases()[0], rand.New(rand.NewPCG(1, 1)))
	testkit.Must(t, err)
	if got := results.Measure(events)["repaired"]; got == 0 || got == results.Never {
		t.Errorf("got the repair time %v, want a finite one above 0", got)
	}
}
