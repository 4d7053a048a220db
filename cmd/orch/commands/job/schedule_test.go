package job_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
)

func TestSchedule(t *testing.T) {
	f := clitest.NewCluster(clitest.Steps(nil))
	text := ""
	for _, args := range [][]string{
		{"run", "--dry-run", "--schedule", "0 3 * * *", "--time-zone", "Europe/Berlin", "--name", "backup", "backup:1"},
		{"run", "--schedule", "0 3 * * *", "--time-zone", "Europe/Berlin", "--name", "backup", "backup:1"},
		{"update", "backup", "--schedule", "@hourly"},
		{"jobs"},
		{"stop", "-d", "backup"},
		{"jobs"},
		{"update", "backup", "--schedule", "@daily"},
		{"run", "--rm", "--schedule", "@daily", "--name", "x", "backup:1"},
	} {
		text += clitest.Orch(f, args...).Transcript()
	}
	clitest.CheckGolden(t, "schedule", text)
	if job, err := f.Job(t.Context(), "backup"); err != nil || job.Type != api.BatchJob || job.Schedule != "@daily" ||
		job.TimeZone != "Europe/Berlin" {
		t.Errorf("the job is stored as %+v, %v", job, err)
	}
}
