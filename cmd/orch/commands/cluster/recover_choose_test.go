package cluster

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// If several nodes have set a job aside, its latest version is restored.
func TestChoose(t *testing.T) {
	of := func(job string, life int64, generation uint64, file string) output.Item[api.Aside] {
		return output.Item[api.Aside]{Value: api.Aside{Job: job, Life: life, Spec: &api.Job{Generation: generation}, File: file}}
	}
	all := output.List[api.Aside]{Items: []output.Item[api.Aside]{
		of("web", 7, 2, "aside-1.json"), of("web", 7, 3, "aside-2.json"), of("web", 5, 9, "aside-3.json"), of("db", 7, 1, "aside-1.json"),
		{Value: api.Aside{File: "aside-4.json"}},
	}}
	for words, want := range map[string]string{
		"web":                       "web aside-2.json 0",
		"aside-1.json":              "db aside-1.json web aside-1.json 0",
		"aside-1.json web":          "db aside-1.json web aside-2.json 0",
		"aside-4.json":              "1",
		"nosuch db":                 "db aside-1.json 1",
		"aside-3.json aside-2.json": "web aside-2.json 0",
	} {
		chosen, missing := chooseQuarantined(all, strings.Fields(words))
		var got []string
		for _, job := range slices.Sorted(maps.Keys(chosen)) {
			got = append(got, job, chosen[job].File)
		}
		got = append(got, string(rune('0'+len(missing))))
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: chosen are %v, want %s", words, got, want)
		}
	}
}
