package alerts_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/runtime"
)

// newShop returns a node on which the job app serves shop.lan.
func newShop(t *testing.T) *nodetest.Watched {
	c := nodetest.NewWatched(t, 0)
	c.Pass(1)
	c.AddApp(func(j *api.Job) { j.Domains = []api.Domain{{Name: "shop.lan"}} })
	c.AcceptApp()
	container := &runtime.Container{ID: "w", State: runtime.Running, StartedAt: c.Now, Listens: []uint16{80}}
	c.Tell(action.Report{State: api.Running, Container: container})
	return c
}

func TestAlertOfFailingRequests(t *testing.T) {
	// Each letter of a case is a minute. In what is wanted, ! is a minute after which the domain fails.
	letters := map[rune]alerts.RequestCount{
		'g': {All: 60}, 's': {All: 60, Failed: 20}, 'B': {All: 9000, Failed: 8000}, '1': {All: 1, Failed: 1}, '-': {},
	}
	for name, tt := range map[string]struct{ minutes, want string }{
		"for good":       {"gBBBBBggg", "...!!!!!."},
		"a burst":        {"gBBgggg", "......."},
		"some errors":    {"ssssss", "......"},
		"comes and goes": {"BgBgBgBggg", "....!!!!!."},
		"few visitors":   {"1-1-1-1-1-----g", "........!!!!!!."},
		"nobody returns": {"BBB" + strings.Repeat("-", 61), ".." + strings.Repeat("!", 61) + "."},
	} {
		c := newShop(t)
		var requests alerts.Requests
		var total alerts.RequestCount
		got := ""
		for _, letter := range "-" + tt.minutes {
			total.All += letters[letter].All
			total.Failed += letters[letter].Failed
			c.Wait(time.Minute)
			w := c.World(c.Now)
			c.Reports = map[api.NodeID][]alerts.Condition{w.Self: requests.Observe(w, map[string]alerts.RequestCount{"app": total})}
			site := api.DomainStatus{State: api.DomainReady, Routes: []api.DomainRoute{{Job: "app"}}}
			alerts.MarkFailing(&site, alerts.List(alerts.Input{World: w, Reports: c.Reports}))
			if site.State == api.DomainReady {
				got += "."
				continue
			}
			got += "!"
			c.Says(c.Wants(name, "domain_failing/app"), "for job app at shop.lan failed on n1", "orch logs --requests app")
		}
		if got[1:] != tt.want {
			t.Errorf("%s: got %s, want %s", name, got[1:], tt.want)
		}
	}
}

func TestFailingRequestsWithACauseAreOneAlert(t *testing.T) {
	c := newShop(t)
	c.Reports = map[api.NodeID][]alerts.Condition{nodetest.ID("n2"): {{Fact: alerts.FailingRequests{Job: "app"}}}}
	if got := c.Wants("while the task seems well", "domain_failing/app").Node; got != "n2" {
		t.Errorf("got the node %q, want n2, which counts the requests", got)
	}
	c.Runs(runtime.Unhealthy)
	c.Wants("when it does not", "task_unhealthy/app")
}

func TestAlertOfATaskThatRespondsWithErrors(t *testing.T) {
	c := newShop(t)
	report := func(attempt string) {
		c.Reports = map[api.NodeID][]alerts.Condition{nodetest.ID("n2"): {{Fact: alerts.FailingTask{Attempt: attempt}}}}
	}

	for _, unknown := range []string{"app.0@7", "app.5@1", "other.0@1", ""} {
		report(unknown)
		c.Wants("a report about " + unknown)
	}

	report("app.0@1")
	c.Says(c.Wants("the running attempt", "task_unhealthy/app"), "app.0 on node n1 is responding with status 5xx", "orch logs app")

	c.Runs(runtime.Unhealthy)
	c.Says(c.Wants("its health check fails too", "task_unhealthy/app"), "failing its health check", "orch inspect app.0")
}

func TestAlertOfAFailingOutsideServer(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	c.Pass(1)
	c.AddApp(func(j *api.Job) {
		j.Replicas = 0
		j.Domains = []api.Domain{{Name: "nas.lan", To: "http://192.0.2.1"}}
	})

	var requests alerts.Requests
	var got []api.Alert
	for minute := range uint64(5) {
		c.Wait(time.Minute)
		w := c.World(c.Now)
		found := requests.Observe(w, map[string]alerts.RequestCount{"app": {All: 9 * minute, Failed: 9 * minute}})
		got = alerts.List(alerts.Input{World: w, Reports: map[api.NodeID][]alerts.Condition{w.Self: found}})
	}
	if !slices.ContainsFunc(got, func(a api.Alert) bool { return a.ID == "domain_failing/app" }) {
		t.Errorf("got %v, want domain_failing/app", got)
	}
}
