package dashboard_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/dashboard"
)

// large is a cluster of 30 nodes, which has run 400 tasks since an event two hours ago.
type large struct{ api.Service }

func (large) Domains(context.Context) ([]api.DomainStatus, error) { return nil, nil }
func (large) OutdatedImages(context.Context, bool) (api.ImageReport, error) {
	return api.ImageReport{}, nil
}
func (large) Stats(context.Context, api.StatsFilter) (api.Stats, error) { return api.Stats{}, nil }
func (large) NodeLoss(context.Context, string) (api.NodeLoss, error)    { return api.NodeLoss{}, nil }

func (large) Alerts(context.Context) ([]api.Alert, error) {
	return nil, api.Errorf(api.NotReady, "the node is starting")
}

func (large) ProjectReleases(context.Context, string, api.ReleaseQuery) ([]api.ProjectRelease, error) {
	return nil, api.Errorf(api.NotReady, "the node is starting")
}

func nodeID(i int) api.NodeID { return api.NodeID(fmt.Sprintf("12D3KooW%08dxxxx", i)) }

func (large) Cluster(context.Context) (api.Cluster, error) {
	return api.Cluster{ID: "c", Nodes: api.NodeCount{Known: 30, Alive: 29}}, nil
}

func (large) Nodes(context.Context) (all []api.Node, err error) {
	for i := range 30 {
		n := api.Node{
			ID: nodeID(i), Name: fmt.Sprintf("n%d", i+1), Status: api.NodeReady,
			Capacity: api.Resources{CPUs: 8 * api.Core, Memory: 32 << 30},
			Free:     api.Resources{CPUs: api.CPUs(i%8) * api.Core, Memory: api.Bytes(i) << 30},
		}
		if i == 6 {
			n.Status = api.NodeFailed
		}
		all = append(all, n)
	}
	return all, nil
}

func (large) Usage(context.Context) (all []api.Usage, err error) {
	return []api.Usage{{Node: nodeID(2), Used: api.Resources{CPUs: 1230, Memory: 5 << 30},
		Has: api.Resources{CPUs: 16 * api.Core, Memory: 64 << 30}}}, nil
}

func (large) Explain(context.Context, string) (api.Explanation, error) { return api.Explanation{}, nil }

func (large) Jobs(context.Context) (all []api.Job, err error) {
	for i := range 20 {
		job := api.NewJob()
		job.Name, job.Image, job.Status = fmt.Sprintf("service-%d", i), "app:1", &api.Status{State: api.JobRunning, Wanted: 20, Running: 20}
		all = append(all, job)
	}
	return all, nil
}

func (large) Tasks(context.Context, api.TaskFilter) (all []api.Task, err error) {
	for i := range 400 {
		t := api.Task{ID: fmt.Sprintf("service-%d.%d", i%20, i/20),
			Job: fmt.Sprintf("service-%d", i%20), Index: i / 20, State: api.Running, Node: nodeID(i % 30)}
		switch {
		case i == 0:
			t.State, t.Node, t.Reason = api.Pending, "", "needs <b>64GiB</b>"
		case i%30 == 6:
			t.Node = nodeID(7)
		}
		all = append(all, t)
	}
	return all, nil
}

func (large) Events(_ context.Context, f api.EventFilter, each func(api.Event) error) error {
	for _, e := range []api.Event{
		{ID: "1.1", Type: api.EventNodeFailed, Time: time.Now().Add(-2 * time.Hour), Message: "n7 failed", Node: nodeID(6)},
		{ID: "1.2", Type: api.EventTaskRunning, Time: time.Now().Add(-time.Minute), Message: "service-1.0 on n8", Task: "service-1.0"},
	} {
		if e.Time.Before(f.Since) {
			continue
		}
		if err := each(e); err != nil {
			return err
		}
	}
	return nil
}

func get(t testing.TB, url string) string {
	t.Helper()
	r, w := httptest.NewRequest(http.MethodGet, url, nil), httptest.NewRecorder()
	dashboard.New(large{}, nil).Serve(w, r)
	if w.Code != http.StatusOK {
		t.Fatalf("GET %s = %d:\n%s", url, w.Code, w.Body)
	}
	return w.Body.String()
}

func TestCluster(t *testing.T) {
	page := get(t, "/")
	for _, want := range []string{"needs &lt;b&gt;64GiB&lt;/b&gt;", "29 of 30 nodes", "4 of 8<", "1.2 of 16<", "5 of 64<",
		">reserved<", ">used<"} {
		if !strings.Contains(page, want) {
			t.Errorf("the page does not have %q", want)
		}
	}
	if got := strings.Count(page, `id="task-service-`); got != 400 {
		t.Errorf("the page has %d tasks, want 400", got)
	}
	if two, ten := strings.Index(page, ">n2</a>"), strings.Index(page, ">n10</a>"); two > ten {
		t.Error("n10 comes before n2")
	}
}

func TestTimeline(t *testing.T) {
	hourAgo := fmt.Sprint(time.Now().Add(-time.Hour).Unix())
	for query, want := range map[string][2]bool{ // whether the earlier and the later event are listed
		"": {false, true}, "&span=6h0m0s": {true, true}, "&span=6h0m0s&only=trouble": {true, false},
		"&span=6h0m0s&until=" + hourAgo: {true, false}, "&until=x": {false, true},
		"&until=1": {true, false}, // the oldest event is in it
	} {
		page := get(t, "/?events"+query)
		if got := [2]bool{strings.Contains(page, "n7 failed"), strings.Contains(page, "service-1.0 on n8")}; got != want {
			t.Errorf("?events%s lists %v, want %v", query, got, want)
		}
	}
}

// The logs of one attempt or of several jobs are chosen, although the list does not offer them.
func TestLogsOfOthers(t *testing.T) {
	for _, chosen := range []string{"service-1", "service-1.0@9", "service-1,service-2"} {
		if page := get(t, "/?logs="+chosen); strings.Count(page, `value="`+chosen+`" selected>`) != 1 {
			t.Errorf("the logs of %s are shown, and something else is chosen", chosen)
		}
	}
}

func BenchmarkCluster(b *testing.B) {
	for b.Loop() {
		get(b, "/")
	}
}
