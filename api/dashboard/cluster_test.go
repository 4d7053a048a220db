package dashboard_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/dashboard"
	"github.com/exitae337/orchestergo/api/dashboard/lanes"
)

func TestChips(t *testing.T) {
	s := newShop()
	for want, reserved := range map[string]api.Resources{"size0": {}, "size2": {CPUs: 500}, "size5": {Memory: 64 << 30}} {
		s.task.Task.Resources = reserved
		shows(t, s, "", `id="task-shop-db.0" class="colour`, want)
	}

	s.task.Task.State = api.Complete
	shows(t, s, "", ">n2</a></h3>", `<ul class="chips"></ul>`, "1 completed task")
}

func TestSearch(t *testing.T) {
	p := dashboard.New(large{}, nil)
	for query, want := range map[string]int{"": 20, "SERVICE-1": 11, "app:1+running+-7": 1, "stopped": 0, "%22%3E%3Cscript%3E": 0} {
		if got := strings.Count(viewOf(t, p, reader, "?q="+query), `id="job-service-`); got != want {
			t.Errorf("?q=%s: got %d jobs, want %d", query, got, want)
		}
	}
}

func TestJobsAndNodesAreAtTheTop(t *testing.T) {
	for _, query := range []string{"", "?job=shop-db", "?node=n2", "?volumes", "?alerts"} {
		shows(t, crashing(), query, `href="?jobs"`, `href="?nodes"`, `href="?run"`, "</header>")
	}
	shows(t, large{}, "", `id="map"`, `id="jobs"`, `class="graphs"`)
	shows(t, crashing(), "?jobs&project=shop", `name="jobs"`, "Jobs</h1>", `name="jobs"`, `id="job-shop-db"`)
	lacks(t, crashing(), "?jobs", `class="alerts"`, `id="map"`)
	shows(t, crashing(), "?nodes", "Nodes</h1>", ">n2</a>")
	lacks(t, crashing(), "?nodes", `class="alerts"`, `id="jobs"`)
}

// Red is the strongest component of red, orange, pink, brown and yellow.
func TestNoJobHasTheColourOfAFault(t *testing.T) {
	for _, colour := range lanes.Colours {
		var red, green, blue int
		_, err := fmt.Sscanf(colour, "#%02x%02x%02x", &red, &green, &blue)
		if got, limit := red, max(green, blue)*4/5; got > limit || err != nil {
			t.Errorf("%s: got red %d, %v, want at most %d", colour, got, err, limit)
		}
	}
}

func TestJobOptions(t *testing.T) {
	s := newShop()
	s.job.Autoscale = api.Autoscale{Max: 8, CPU: 500}
	s.job.Apart, s.job.MaxAttempts = "pair", 4
	s.job.Status.Wanted = 3
	shows(t, s, "", "1/3", "autoscales 1–8", "apart: pair")
	shows(t, s, "?job=shop-db", "3 tasks now, from 1 to 8, target 0.5 CPUs", "at most 4", ">pair<")
}

func TestFormFollowsRights(t *testing.T) {
	p := dashboard.New(newShop(), unchanged)
	for _, c := range []struct {
		who        api.Token
		has, lacks string
	}{
		{admin, "<option>process", `<select name="project"`},
		{owner, `<select name="project"><option value="shop">shop</option></select>`, "<option>process"},
		{reader, "read-only", "<form"},
	} {
		if got := viewOf(t, p, c.who, "?run"); !strings.Contains(got, c.has) || strings.Contains(got, c.lacks) {
			t.Errorf("%s: got\n%s\nwant %q, and no %q", c.who.Role, got, c.has, c.lacks)
		}
	}
}

func TestSmallReservationsAreNotZero(t *testing.T) {
	o := newOutage()
	for reserved, want := range map[api.Bytes]string{-1: ">0 of 24<", 0: ">0 of 24<", 16 << 20: ">0.02 of 24<", 1536 << 20: ">1.5 of 24<"} {
		o.nodes[n2].Capacity.Memory, o.nodes[n2].Free.Memory = 24<<30, 24<<30-reserved
		shows(t, o, "", want)
	}
}
