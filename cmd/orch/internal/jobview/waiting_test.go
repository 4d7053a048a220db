package jobview_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
)

func TestExplainWait(t *testing.T) {
	const advice = "Still waiting, because orch keeps retrying. Ctrl-C ends only the wait. For suggested fixes: orch status\n"
	for _, tt := range []struct {
		status   api.Status
		terminal bool
		want     string
	}{
		{api.Status{State: api.JobFailed, Reason: "no image"}, true, "web: failed: no image (orch explain web)\n" + advice},
		{api.Status{State: api.JobPending, Reason: "no driver"}, true, "web: pending: no driver (orch explain web)\n" + advice},
		{api.Status{State: api.JobPending}, true, ""},
		{api.Status{State: api.JobFailed, Reason: "no image"}, false, ""},
	} {
		testkit.InVirtualTime(t, func(t *testing.T) {
			var got strings.Builder
			env := clitest.NewEnv(nil)
			env.Stderr = &got
			env.IsTerminal = func(any) bool { return tt.terminal }
			c := &clitest.Fake{JobList: []api.Job{{Name: "web", Status: &tt.status}}}

			stop := jobview.ExplainWait(t.Context(), env, c, "web", api.GoalRunning)
			time.Sleep(time.Minute)
			stop()
			if got.String() != tt.want {
				t.Errorf("%+v: got %q, want %q", tt.status, got.String(), tt.want)
			}
		})
	}
}
