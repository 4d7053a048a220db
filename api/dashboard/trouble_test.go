package dashboard_test

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/dashboard"
	"github.com/exitae337/orchestergo/api/testkit"
)

// nasty is text that would run as a script if the page took it for HTML.
const nasty = `"><script>alert(1)</script>`

// shop is a cluster of two nodes, of which n1 answers. The only job, shop-db, has a task on n2, and a volume with a copy on n1.
type shop struct {
	large
	job    api.Job
	task   api.TaskStory
	alerts []api.Alert
	fault  error               // of Alerts
	logs   map[string][]string // by attempt
}

func newShop() *shop {
	job := api.NewJob()
	job.Name, job.Image, job.Labels[api.LabelProject] = "shop-db", "db:1", "shop"
	job.Status = &api.Status{State: api.JobRunning, Wanted: 1, Running: 1}
	job.Volumes = []api.Volume{{Type: "volume", Source: "shop_data", Target: "/data"}}
	task := api.Task{ID: "shop-db.0", Attempt: "shop-db.0@2", Job: job.Name, State: api.Running, Node: nodeID(1), NodeName: "n2"}
	return &shop{job: job, task: api.TaskStory{Task: task}}
}

// crashing returns a shop whose task runs at this moment, and ends again and again.
func crashing() *shop {
	s := newShop()
	s.task.Task.Restarts = 3
	s.alerts = []api.Alert{{ID: "task_crashing/shop-db", Kind: api.AlertTaskCrashing, About: "job shop-db", Job: "shop-db",
		Task: "shop-db.0", Project: "shop",
		Since: time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC), Message: "it ends " + nasty, Command: "orch logs " + nasty}}
	s.logs = map[string][]string{"shop-db.0@2": {"\x1b[31mno config\x1b[0m", nasty}}
	return s
}

func (s *shop) Alerts(context.Context) ([]api.Alert, error) { return s.alerts, s.fault }
func (s *shop) Jobs(context.Context) ([]api.Job, error)     { return []api.Job{s.job}, nil }

func (s *shop) Nodes(context.Context) ([]api.Node, error) {
	return []api.Node{
		{ID: nodeID(0), Name: "n1", Status: api.NodeReady, Address: "10.0.0.1:7946", Self: true},
		{ID: nodeID(1), Name: "n2", Status: api.NodeReady, Address: "[fd00::2]:7946"},
	}, nil
}

func (s *shop) Node(ctx context.Context, _ string) (api.Node, error) {
	nodes, err := s.Nodes(ctx)
	return nodes[1], err
}

func (s *shop) Tasks(context.Context, api.TaskFilter) ([]api.Task, error) {
	return []api.Task{s.task.Task}, nil
}

func (s *shop) Explain(context.Context, string) (api.Explanation, error) {
	return api.Explanation{Job: s.job, Tasks: []api.TaskStory{s.task}}, nil
}

func (s *shop) History(context.Context, string) ([]api.Generation, error) { return nil, nil }

func (s *shop) Auction(context.Context, string, int) (api.Sheet, error) { return api.Sheet{}, nil }

func (s *shop) Logs(_ context.Context, names []string, _ api.LogOptions, each func(api.LogLine) error) error {
	for _, line := range s.logs[names[0]] {
		if err := each(api.LogLine{Stream: "stderr", Line: line}); err != nil {
			return err
		}
	}
	return nil
}

func (s *shop) Stats(context.Context, api.StatsFilter) (api.Stats, error) {
	return api.Stats{
		Tasks: []api.TaskStats{
			{Attempt: "shop-db.0@2", CPUPercent: 125, Memory: 300 << 20, Network: &api.NetIO{Received: 1536}},
			{Attempt: "shop-db.0@1", CPUPercent: 900}, // an earlier instance
		},
		Missing: []api.MissingStats{{Reason: "n3 does not answer"}},
	}, nil
}

func (s *shop) Volumes(context.Context) ([]api.VolumeCopy, error) {
	shows := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	return []api.VolumeCopy{
		{Name: "other", NodeName: "n1", Used: true, Jobs: []string{"cache"}},
		{Name: "shop_data", NodeName: "n2", Used: true, Jobs: []string{"shop-db"}},
		{Name: "shop_data", Node: nodeID(n1), NodeName: "n1", Copy: true, Shows: &shows, Jobs: []string{"shop-db"}, Reason: nasty},
	}, nil
}

func (s *shop) Volume(ctx context.Context, _ string) ([]api.VolumeCopy, error) {
	all, err := s.Volumes(ctx)
	return all[1:], err
}

var (
	admin    = api.Token{Role: api.AdminRole}
	reader   = api.Token{Role: api.ReadRole}
	owner    = api.Token{Role: api.DeployRole, Projects: []string{"shop"}, Allow: []string{api.AllowNetworkVolumes}}
	stranger = api.Token{Role: api.DeployRole, Projects: []string{"blog"}}
)

// viewOf returns a view without style and script, as the holder of a token sees it. It fails if text of users has become HTML.
func viewOf(t *testing.T, p *dashboard.Page, who api.Token, query string) string {
	t.Helper()
	r, w := httptest.NewRequestWithContext(api.WithCaller(t.Context(), who), http.MethodGet, "/"+query, nil), httptest.NewRecorder()
	r.Header.Set(dashboard.HeaderPart, "true")
	p.Serve(w, r)
	if w.Code != http.StatusOK || strings.Contains(w.Body.String(), "<script") {
		t.Fatalf("GET /%s = %d, want 200 and no script:\n%s", query, w.Code, w.Body)
	}
	return w.Body.String()
}

// shows checks that an admin's view has the texts in that order.
func shows(t *testing.T, s api.Service, query string, texts ...string) {
	t.Helper()
	page := viewOf(t, dashboard.New(s, nil), admin, query)
	rest := page
	for _, want := range texts {
		var ok bool
		_, rest, ok = strings.Cut(rest, want)
		if !ok {
			t.Errorf("/%s lacks %q, or has it too early:\n%s", query, want, page)
			return
		}
	}
}

// unchanged is the revision of a table that nobody writes.
func unchanged(context.Context) string { return "1" }

func TestHeadline(t *testing.T) {
	shows(t, newShop(), "", "Nothing needs attention.")
	shows(t, crashing(), "", "1 alert<", "1 thing needs attention.", `href="?job=shop-db">job shop-db<`, "2030-01-02 03:04:05",
		"it ends &#34;&gt;&lt;script", "<code>orch logs &#34;&gt;&lt;script")
	shows(t, large{}, "", "Alerts are unavailable.")

	s := newShop()
	s.fault = api.Errorf(api.NotReady, "this node does not know the cluster yet")
	shows(t, s, "", "Alerts are unavailable.", "This node does not know the cluster yet.")

	s = newShop()
	s.task.Task.State = api.Failed // only the list decides
	shows(t, s, "", "Nothing needs attention.")

	for i := range 40 {
		s.alerts = append(s.alerts, api.Alert{ID: fmt.Sprint(i), Message: fmt.Sprint("number ", i)})
	}
	shows(t, s, "", "40 things need attention.", "number 5.", `href="?alerts">And 34 more`)
	shows(t, s, "?alerts", "40 things need attention.", "number 39.")
}

func TestHeadlineFollowsWithoutWrites(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		s := newShop()
		p := dashboard.New(s, unchanged)
		viewOf(t, p, admin, "")
		s.alerts = crashing().alerts
		time.Sleep(5 * time.Second) // then the script asks again
		if page := viewOf(t, p, admin, ""); !strings.Contains(page, "1 thing needs attention.") {
			t.Errorf("the page lacks the new alert:\n%s", page)
		}
	})
}

func TestAlertLinks(t *testing.T) {
	for want, a := range map[string]api.Alert{
		`<a href="?node=a%26b">node a&amp;b</a>`:     {About: "node a&b", Node: "a&b", Job: "web"},
		`<a href="?job=web">job web</a>`:             {About: "job web", Job: "web", Task: "web.1", Node: "n1"},
		`<a href="?task=web.1">task web.1</a>`:       {About: "task web.1", Job: "web", Task: "web.1"},
		`<a href="?volume=data">volume data</a>`:     {About: "volume data", Job: "web", Volume: "data", Node: "n1"},
		`<p class="about">the cluster</p>` + "\n<p>": {About: "the cluster"},
	} {
		s := newShop()
		s.alerts = []api.Alert{a}
		shows(t, s, "", want)
	}
}

func TestCrashingIsNotGreen(t *testing.T) {
	shows(t, newShop(), "", `class="chip ok"`, `"state ok">running`)
	shows(t, crashing(), "", `class="chip bad"`, `"state bad">running, crashing`)
	for _, query := range []string{"?job=shop-db", "?task=shop-db.0", "?node=n2"} {
		shows(t, crashing(), query, `"state bad">crashing`)
	}
}

func TestJobThatCannotStartHasItsOwnState(t *testing.T) {
	for _, state := range []api.JobState{api.JobFailed, api.JobPending} {
		s := crashing()
		s.job.Status = &api.Status{State: state, Wanted: 1}
		s.task.Task.State = api.Pulling
		for _, query := range []string{"", "?job=shop-db"} {
			shows(t, s, query, `"state bad">`+string(state)+"<")
			lacks(t, s, query, "crashing<")
		}
	}
}

func TestLastLines(t *testing.T) {
	s := crashing()
	shows(t, s, "?task=shop-db.0", "Last lines of", "<pre>no config\n&#34;&gt;&lt;script", "<h2>Auction")
	shows(t, s, "?job=shop-db", "Last lines of", "no config", "<h2>Tasks")

	s.logs = map[string][]string{"shop-db.0@1": {strings.Repeat("€", 2000)}}
	shows(t, s, "?task=shop-db.0", "No output.")
	s.task.History = []api.Attempt{{Attempt: "shop-db.0@1", Ended: "failed"}, {Attempt: "shop-db.0@2"}}
	shows(t, s, "?task=shop-db.0", `Last lines of <a href="?logs=shop-db.0%401">`, "<pre>"+strings.Repeat("€", 333)+"\uFFFD…\n")

	s.alerts = nil // it has run well since
	if page := viewOf(t, dashboard.New(s, nil), admin, "?task=shop-db.0"); strings.Contains(page, "Last lines") {
		t.Errorf("a task that runs well shows its last lines:\n%s", page)
	}
}

// All viewers ask one Page, so that none may get what was made for another.
func TestRights(t *testing.T) {
	s := crashing()
	s.alerts[0].Dismissible = true
	p := dashboard.New(s, unchanged)
	const own = "dismiss remove restart restart-project restart-task rollback scale shell stop stop-project update"
	for _, c := range []struct {
		who     api.Token
		buttons string
		lines   bool
	}{{admin, "dismiss drain" + strings.TrimPrefix(own, "dismiss"), true}, {reader, "", true}, {owner, own, true}, {stranger, "", false}} {
		var pages string
		for _, query := range []string{"", "?job=shop-db", "?task=shop-db.0", "?node=n2", "?alerts"} {
			pages += viewOf(t, p, c.who, query)
		}
		var buttons []string
		for _, m := range regexp.MustCompile(`data-do="(.*?)"`).FindAllStringSubmatch(pages, -1) {
			buttons = append(buttons, m[1])
		}
		slices.Sort(buttons)
		if got := strings.Join(slices.Compact(buttons), " "); got != c.buttons {
			t.Errorf("%s %v has the buttons %q, want %q", c.who.Role, c.who.Projects, got, c.buttons)
		}
		if got := strings.Contains(pages, "no config"); got != c.lines {
			t.Errorf("%s %v sees the output of the task: %t, want %t", c.who.Role, c.who.Projects, got, c.lines)
		}
	}
}

func TestUse(t *testing.T) {
	shows(t, newShop(), "?task=shop-db.0", "Reserved", "Used", "1.25 CPUs, 300 MiB", "1.5 KiB received", "n3 does not answer.")
	for _, query := range []string{"?job=shop-db", "?node=n2"} {
		shows(t, newShop(), query, "CPUs used", ">1.25<", ">300 MiB<", "n3 does not answer.")
	}
}

func TestVolumes(t *testing.T) {
	withCopy := []string{">shop_data<", ">n2<", "in use</td>", ">n1<", "copy from", "2030-01-02 03:04:05", "&lt;script"}
	shows(t, newShop(), "?volumes", append([]string{">other<", "no copy"}, withCopy...)...)
	shows(t, newShop(), "?volume=shop_data", withCopy...)
	shows(t, newShop(), "?job=shop-db", withCopy...)
	if page := viewOf(t, dashboard.New(newShop(), nil), admin, "?job=shop-db"); strings.Contains(page, ">other<") {
		t.Errorf("a job shows the volume of another:\n%s", page)
	}
}

func TestPorts(t *testing.T) {
	const rest = `" target="_blank" rel="noopener"`
	for _, c := range []struct {
		port  api.Port
		state api.TaskState
		want  string
	}{
		{port: api.Port{Published: 8080, Target: 80}, want: `<a href="http://[fd00::2]:8080/` + rest + `>8080→80</a>`},
		{port: api.Port{Published: 8080}, want: `<a href="http://[fd00::2]:8080/` + rest + `>8080</a>`},
		{port: api.Port{Published: 80, Target: 80, Mode: api.PortIngress},
			want: `<a href="http://10.0.0.1:80/` + rest + ` data-here>80→80</a>`},
		{port: api.Port{Published: 9443, Target: 443}, want: `<a href="https://[fd00::2]:9443/` + rest + `>9443→443</a>`},
		{port: api.Port{Published: 80, Target: 80, HostIP: "192.0.2.1"},
			want: `<a href="http://192.0.2.1:80/` + rest + `>192.0.2.1:80→80</a>`},
		{port: api.Port{Published: 80, Target: 80, HostIP: "127.0.0.1"}, want: "127.0.0.1:80→80"},
		{port: api.Port{Published: 53, Target: 53, Protocol: "udp"}, want: "53→53/udp"},
		{port: api.Port{Published: 8080, Target: 80}, state: api.Failed, want: "8080→80"},
	} {
		s := newShop()
		s.job.Ports = []api.Port{c.port}
		s.task.Task.Ports, s.task.Task.State = s.job.Ports, cmp.Or(c.state, api.Running)
		for _, query := range []string{"", "?job=shop-db", "?task=shop-db.0"} {
			shows(t, s, query, `class="mono">`+c.want+"</")
		}
	}
}

// atHome is a shop in which every node is n.
type atHome struct {
	*shop
	n api.Node
}

func (s atHome) Node(context.Context, string) (api.Node, error) { return s.n, nil }

func TestNodeBehindNAT(t *testing.T) {
	n := api.Node{ID: nodeID(1), Name: "n2", Status: api.NodeReady, Address: "192.168.1.10:7071"}
	shows(t, atHome{newShop(), n}, "?node=n2", ">192.168.1.10:7071</dd>")
	n.Undialable = true
	shows(t, atHome{newShop(), n}, "?node=n2", ">192.168.1.10:7071 (behind NAT)</dd>")
	n.Via = "vps1"
	shows(t, atHome{newShop(), n}, "?node=n2", ">192.168.1.10:7071 (via vps1)</dd>")
	n.RelayFor = []string{"h1", nasty}
	shows(t, atHome{newShop(), n}, "?node=n2", "Relay for", "h1, ")
}
