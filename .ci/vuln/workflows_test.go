package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/exitae337/orchestergo/api/testkit"
)

type workflowStep struct {
	Uses string `yaml:"uses"`
	Run  string `yaml:"run"`
	With struct {
		GoVersion   string `yaml:"go-version"`
		CheckLatest bool   `yaml:"check-latest"`
	} `yaml:"with"`
}

type workflowJob struct {
	Uses  string         `yaml:"uses"` // another workflow, which has the steps
	Needs string         `yaml:"needs"`
	Steps []workflowStep `yaml:"steps"`
}

// readJobs returns the jobs of a GitHub workflow, by name.
func readJobs(t *testing.T, file string) map[string]workflowJob {
	t.Helper()
	var workflow struct {
		Jobs map[string]workflowJob `yaml:"jobs"`
	}
	testkit.Must(t, yaml.Unmarshal([]byte(testkit.Read(t, "../../.github/workflows/"+file)), &workflow))
	if len(workflow.Jobs) == 0 {
		t.Fatalf("got no jobs in %s, want some", file)
	}
	return workflow.Jobs
}

func TestWorkflowsUseTheNewestPatchOfGo(t *testing.T) {
	directive := regexp.MustCompile(`(?m)^go (\d+\.\d+)`).FindStringSubmatch(testkit.Read(t, "../../go.mod"))
	want := directive[1] + ".x"
	setsUpGo := func(step workflowStep) bool { return strings.HasPrefix(step.Uses, "actions/setup-go@") }

	for _, file := range []string{"ci.yml", "weekly.yml", "release.yml"} {
		for name, job := range readJobs(t, file) {
			if job.Uses != "" {
				continue
			}

			at := slices.IndexFunc(job.Steps, setsUpGo)
			if at < 0 {
				t.Errorf("%s, job %s: got no step that sets up Go, want one", file, name)
				continue
			}
			if got := job.Steps[at].With; got.GoVersion != want || !got.CheckLatest {
				t.Errorf("%s, job %s: got %+v, want go-version %s with check-latest", file, name, got, want)
			}
		}
	}
}

func TestReleaseWaitsForTheWeeklyTests(t *testing.T) {
	jobs := readJobs(t, "release.yml")
	if got, want := jobs[jobs["publish"].Needs].Uses, "./.github/workflows/weekly.yml"; got != want {
		t.Errorf("the job publish waits for %q, want %q", got, want)
	}
}

func TestReleaseChecksAdvisoriesBeforeItBuilds(t *testing.T) {
	var got []string
	for _, step := range readJobs(t, "release.yml")["publish"].Steps {
		if strings.HasPrefix(step.Run, "make ") {
			got = append(got, step.Run)
		}
	}
	if want := []string{"make vuln", "make dist"}; !slices.Equal(got, want) {
		t.Errorf("got the steps %q, want %q", got, want)
	}
}
