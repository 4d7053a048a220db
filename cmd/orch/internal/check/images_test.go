package check_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/check"
)

func TestMissingImage(t *testing.T) {
	for schedule, want := range map[string]string{"0 3 * * *": check.Violation, "": check.NotServed} {
		found := check.Compare(check.Snapshot{
			Jobs:    []api.Job{{Name: "backup", Schedule: schedule}},
			Missing: []api.MissingImage{{Job: "backup", Image: "dump:1@sha256:0", Hint: "push it again"}},
		})
		if len(found) != 1 || found[0].Kind != want || found[0].Job != "backup" ||
			!strings.Contains(found[0].Found, "dump:1,") || !strings.HasSuffix(found[0].Found, "push it again") {
			t.Errorf("schedule %q: got %+v, want one finding of kind %s with the image and the hint", schedule, found, want)
		}
	}
}

func TestJobBeforeItsFirstRun(t *testing.T) {
	job := api.Job{Name: "backup", Type: api.BatchJob, Replicas: 1, Schedule: "0 3 * * *", Status: &api.Status{State: api.JobScheduled}}
	if found := check.Compare(check.Snapshot{Jobs: []api.Job{job}}); len(found) > 0 {
		t.Errorf("got %+v, want no finding", found)
	}
}

func TestFailedImageSearch(t *testing.T) {
	if got := check.Compare(check.Snapshot{ImagesFault: "timed out"}); !check.Has(got, check.Silent) {
		t.Errorf("got %+v, want a finding of kind %s", got, check.Silent)
	}
}
