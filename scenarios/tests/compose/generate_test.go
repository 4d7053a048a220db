package compose

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

func TestSeedFixesTheSteps(t *testing.T) {
	for seed := range uint64(200) {
		if got, want := generate(seed), generate(seed); !reflect.DeepEqual(got, want) {
			t.Fatalf("seed %d: got %+v, and then %+v", seed, want, got)
		}
	}
}

// features names what the steps of a seed contain.
func features(seed uint64) map[string]bool {
	has := map[string]bool{}
	note := func(feature string, present bool) { has[feature] = has[feature] || present }

	before := generatePast(seed, generate(seed)[0].project)
	note("volumes on another node than the first", before.node > 0)
	note("stale volumes", before.hasStale)
	note("old container", before.stillRuns != "")
	note("remote user", before.remote)

	for _, st := range generate(seed) {
		note(string(st.kind), true)
		note("run -v", strings.Contains(st.args, "/w/backups"))
		for _, s := range st.project.services {
			note("image "+s.image, true)
			note("replicas", s.replicas > 1)
			note("one-time service", s.oneTime)
			note("volumes_from in a profile", s.volumesFrom != "" && s.inProfile)
			for _, m := range s.mounts {
				note(fmt.Sprint("mount of kind ", m.kind), true)
				note("read-only file in a written directory", m.source == sharedDir+"/log")
			}
		}
	}
	return has
}

// TestDefaultSeedsCoverEverything fails if a change of the generator leaves DefaultSeeds without something that other seeds have. Choose
// other seeds then.
func TestDefaultSeedsCoverEverything(t *testing.T) {
	covered := map[string]bool{}
	for _, seed := range DefaultSeeds {
		for feature, present := range features(seed) {
			covered[feature] = covered[feature] || present
		}
	}

	for seed := range uint64(200) {
		for feature := range features(seed) {
			if !covered[feature] {
				t.Fatalf("the seeds %v lack %q", DefaultSeeds, feature)
			}
		}
	}
}
