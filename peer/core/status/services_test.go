package status_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/runtime"
)

func TestTasksThatTakeConnections(t *testing.T) {
	earlier := func(node api.NodeID, listens string) *record.OldInstance {
		return &record.OldInstance{StartedAt: time.Unix(1, 0), Epoch: 1, Node: node, ContainerID: "c1", OpenPorts: listens}
	}
	for name, tt := range map[string]struct {
		on     string
		change func(*record.Assignment)
		want   string // the tasks that take connections, and their ports
		reason string
	}{
		"it runs":                {"b", nil, "web.0@2 [80]", ""},
		"on two ports":           {"b", func(a *record.Assignment) { a.OpenPorts = "80 443" }, "web.0@2 [80 443]", ""},
		"it is healthy":          {"b", func(a *record.Assignment) { a.Health = runtime.Healthy }, "web.0@2 [80]", ""},
		"no check has passed":    {"b", func(a *record.Assignment) { a.Health = runtime.HealthStarting }, "web.0@2 [80]", ""},
		"all checks have failed": {"b", func(a *record.Assignment) { a.Health = runtime.Unhealthy }, "web.0@2 [80]", ""},
		"it started without a network": {"b", func(a *record.Assignment) {
			a.OpenPorts, a.OffNetwork = "", true
		}, "", "orch restart web"},
		"it was healthy": {"b", func(a *record.Assignment) {
			a.Health, a.HealthyAt = runtime.Unhealthy, time.Unix(1, 0)
		}, "", "is unhealthy"},
		"unchecked, it is to end": {"b", func(a *record.Assignment) {
			a.State, a.Health = api.Stopping, runtime.HealthStarting
		}, "", "is being stopped"},
		"unchecked and deaf": {"b", func(a *record.Assignment) {
			a.OpenPorts, a.Health = "", runtime.HealthStarting
		}, "", "has not passed a health check"},
		"unchecked, and its node has failed": {"c",
			func(a *record.Assignment) { a.Health = runtime.HealthStarting }, "", "is on an unreachable node"},
		"a new copy is unchecked": {"b", func(a *record.Assignment) {
			a.Health, a.ReplacedHash, a.OldInstance = runtime.HealthStarting, "old", earlier("a", "80")
		}, "web.0@1 [80]", ""},
		"it is paused":        {"b", func(a *record.Assignment) { a.Reason = runtime.Paused }, "", "is paused"},
		"it starts":           {"b", func(a *record.Assignment) { a.State = api.Starting }, "", "is not running yet"},
		"it is to end":        {"b", func(a *record.Assignment) { a.State = api.Stopping }, "", "is being stopped"},
		"it listens nowhere":  {"b", func(a *record.Assignment) { a.OpenPorts = "" }, "", "is not listening on any port"},
		"its node has failed": {"c", nil, "", "is on an unreachable node"},
		"a new copy": {"b", func(a *record.Assignment) {
			a.ReplacedHash, a.OldInstance = "old", earlier("a", "80")
		}, "web.0@1 [80]", ""},
		"a new copy starts": {"b", func(a *record.Assignment) {
			a.State, a.OldInstance = api.Starting, earlier("a", "80")
		}, "web.0@1 [80]", ""},
		"it is deaf so far": {"b", func(a *record.Assignment) {
			a.OpenPorts, a.OldInstance = "81", earlier("a", "80")
			a.OldInstance.Hash = a.Hash
		}, "web.0@1 [80]", ""},
		"the old node is dead": {"b", func(a *record.Assignment) {
			a.ReplacedHash, a.OldInstance = "old", earlier("c", "80")
		}, "web.0@2 [80]", ""},
		"the old copy is deaf": {"b", func(a *record.Assignment) { a.ReplacedHash, a.OldInstance = "old", earlier("a", "") }, "web.0@2 [80]", ""},
		"the new one failed": {"b", func(a *record.Assignment) {
			a.State, a.OldInstance = api.Failed, earlier("a", "80")
		}, "web.0@1 [80]", ""},
		"it has failed":         {"b", func(a *record.Assignment) { a.State = api.Failed }, "", "no task is running yet"},
		"a later release wrote": {"b", func(a *record.Assignment) { a.OpenPorts = "80/tcp 99999 443" }, "web.0@2 [443]", ""},
	} {
		s := nodetest.NewServiceNode(t, time.Now())
		s.Runs(s.Table.Job("web"), tt.on, tt.change)
		got := s.Service("web")
		var ready []string
		for _, task := range got.Tasks {
			if task.Ready {
				ready = append(ready, fmt.Sprint(task.Task, " ", task.Ports))
			}
			if !task.Ready && task.Reason == "" {
				t.Errorf("%s: %+v is not ready, and has no reason", name, task)
			}
		}
		if words := strings.Join(ready, ", "); words != tt.want ||
			!strings.Contains(got.Reason, tt.reason) || (got.Reason == "") != (tt.reason == "") {
			t.Errorf("%s: %q take connections, reason %q; want %q, %q", name, words, got.Reason, tt.want, tt.reason)
		}
	}
}

func TestTasksThatAwaitAPort(t *testing.T) {
	old := &record.OldInstance{StartedAt: time.Unix(1, 0), Epoch: 1, Node: "a", ContainerID: "c1", OpenPorts: "80"}
	for name, tt := range map[string]struct {
		on     string
		change func(*record.Assignment)
		want   bool
	}{
		"it runs":             {"b", func(*record.Assignment) {}, true},
		"no check has passed": {"b", func(a *record.Assignment) { a.Health = runtime.HealthStarting }, true},
		"it was healthy":      {"b", func(a *record.Assignment) { a.Health, a.HealthyAt = runtime.Unhealthy, time.Unix(1, 0) }, false},
		"it is stopping":      {"b", func(a *record.Assignment) { a.State = api.Stopping }, false},
		"the old one serves":  {"b", func(a *record.Assignment) { a.ReplacedHash, a.OldInstance = "old", old }, false},
		"its node has failed": {"c", func(*record.Assignment) {}, false},
	} {
		s := nodetest.NewServiceNode(t, time.Now())
		s.Runs(s.Table.Job("web"), tt.on, func(a *record.Assignment) {
			a.OpenPorts = ""
			tt.change(a)
		})
		tasks := s.Service("web").Tasks
		if got := tasks[len(tasks)-1]; got.AwaitsPort != tt.want || got.Ready {
			t.Errorf("%s: got %+v, want an unready task with AwaitsPort %t", name, got, tt.want)
		}
	}
}

// A task gets datagrams on the UDP ports that its job names, whether or not it listens on a TCP port. Nodes of the
// second release carry none.
func TestTasksThatGetDatagrams(t *testing.T) {
	expose := func(j *api.Job) {
		if err := j.Expose([]string{"8125/udp"}); err != nil {
			t.Fatal(err)
		}
		j.Ports = []api.Port{{Published: 5353, Target: 53, Protocol: "udp"}}
	}
	both := []int{53, 8125}
	for name, tt := range map[string]struct {
		expose func(*api.Job)
		change func(*record.Assignment)
		want   []int
		reason string
	}{
		"it runs":                   {expose, nil, both, ""},
		"it listens on no TCP port": {expose, func(a *record.Assignment) { a.OpenPorts = "" }, both, ""},
		"it is not healthy yet": {expose, func(a *record.Assignment) {
			a.OpenPorts, a.Health = "", runtime.HealthStarting
		}, both, ""},
		"it is to end":          {expose, func(a *record.Assignment) { a.State = api.Stopping }, nil, "is being stopped"},
		"its job names no port": {nil, nil, nil, ""},
	} {
		s := nodetest.NewServiceNode(t, time.Now())
		s.Runs(s.AddJob("statsd", "", tt.expose), "d", tt.change)
		if got := s.Service("statsd"); !slices.Equal(got.UDPPorts, tt.want) ||
			!strings.Contains(got.Reason, tt.reason) || (got.Reason == "") != (tt.reason == "") {
			t.Errorf("%s: UDP ports %d, reason %q; want %d, %q", name, got.UDPPorts, got.Reason, tt.want, tt.reason)
		}
	}
}

// Tasks that were never healthy take connections only if none is ready, and only if no check by the node is
// to decide that.
func TestTasksThatWereNeverHealthy(t *testing.T) {
	for _, tt := range []struct {
		first runtime.Health // of the first task; the second is starting
		check api.Healthcheck
		want  []bool // who takes connections
	}{
		{runtime.HealthStarting, api.Healthcheck{}, []bool{true, true}},
		{runtime.HealthStarting, api.Healthcheck{Test: []string{"CMD", "wget", "http://web/"}}, []bool{true, true}},
		{runtime.Healthy, api.Healthcheck{}, []bool{true, false}},
		{runtime.HealthStarting, api.Healthcheck{HTTP: ":80/"}, []bool{false, false}},
		{runtime.HealthStarting, api.Healthcheck{TCP: ":80"}, []bool{false, false}},
		{runtime.Healthy, api.Healthcheck{TCP: ":80"}, []bool{true, false}},
	} {
		s := nodetest.NewServiceNode(t, time.Now())
		j := s.AddJob("two", "", func(j *api.Job) { j.Replicas, j.Healthcheck = 2, tt.check })
		s.Runs(j, "a", func(a *record.Assignment) { a.Health = tt.first })
		s.Runs(j, "b", func(a *record.Assignment) { a.Key, a.Health = j.Slot(1), runtime.HealthStarting })
		var got []bool
		for _, task := range s.Service("two").Tasks {
			got = append(got, task.Ready)
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("the first task is %s, the check is %+v: %v take connections, want %v", tt.first, tt.check, got, tt.want)
		}
	}
}

func TestNamesOfServices(t *testing.T) {
	s := nodetest.NewServiceNode(t, time.Now())
	for _, job := range []string{"shop-db", "shop-cache", "cache", "shop-", "other-db"} {
		if api.ValidJobName(job) {
			s.AddJob(job, "shop", nil)
		}
	}
	s.AddJob("default-api", "", nil)
	s.AddJob("lone", api.DefaultProject, nil)
	s.AddJob("nightly", "shop", func(j *api.Job) { j.Type = api.BatchJob })
	var got []string
	for _, one := range status.Services(s.World(s.Now)) {
		got = append(got, one.Job+"="+one.FullName())
	}
	want := []string{"default-api=api.default", "lone=lone.default", "web=web.default",
		"cache=cache.shop", "shop-db=db.shop", "other-db=other-db.shop", "shop-cache=shop-cache.shop"}
	if !slices.Equal(got, want) {
		t.Errorf("the services are %q, want %q", got, want)
	}
	if got, want := s.Service("shop-cache").Reason, "the name cache is already used by another job"; !strings.Contains(got, want) {
		t.Errorf("the reason of shop-cache is %q, want %q in it", got, want)
	}
}

// Host names are names of a service as well, and those with a dot are apart. A job that is stopped is on no network.
func TestHostNamesAndNetworks(t *testing.T) {
	s := nodetest.NewServiceNode(t, time.Now())
	s.AddJob("one", "shop", func(j *api.Job) { j.Hostname, j.Aliases = "node1", []string{"first"} })
	s.AddJob("two", "shop", func(j *api.Job) { j.Hostname = "www.example.org"; j.SetNetworks([]string{"proxy"}) })
	nodetest.Put(t, s.Core, s.Replica, change.Stop("one", api.WriteOptions{}), s.Now)
	one, two := s.Service("one"), s.Service("two")
	if got, want := fmt.Sprintf("%q %q %q", one.Aliases, one.Hostname, one.Networks), `["first" "node1"] "" []`; got != want {
		t.Errorf("the first has %s, want %s", got, want)
	}
	if got, want := fmt.Sprintf("%q %q %q", two.Aliases, two.Hostname, two.Networks), `[] "www.example.org" ["proxy"]`; got != want {
		t.Errorf("the second has %s, want %s", got, want)
	}
	if !one.CreatedAt.Before(two.CreatedAt) {
		t.Errorf("they were created at %s and %s, want the first before the second", one.CreatedAt, two.CreatedAt)
	}
}

// If a partition has given two jobs the same port of all nodes, the older one has it, until it is stopped. No node gives the port to a task
// of another job meanwhile.
func TestOldestJobHasThePortOfAllNodes(t *testing.T) {
	ingress := func(j *api.Job) { j.Ports = []api.Port{{Target: 8080, Published: 80, Mode: api.PortIngress}} }
	s := nodetest.NewServiceNode(t, time.Now())
	s.AddJob("first", "", ingress)
	again := *s.AddJob("again", "", nil)
	ingress(&again.Spec)
	again.Stamp.Minor++
	nodetest.Learn(t, s.Core, s.Replica, &again, s.Now)
	s.AddJob("local", "", func(j *api.Job) {
		j.Ports = []api.Port{{Target: 90, Published: 90, Mode: api.PortIngress, HostIP: "127.0.0.1"}}
	})
	check := func(has, lacks, reason string) {
		t.Helper()
		if got := s.Service(has); len(got.Ingress) != 1 || got.Ingress[0].Published != 80 {
			t.Errorf("%s has the ports %v of all nodes, want 80", has, got.Ingress)
		}
		if got := s.Service(lacks); len(got.Ingress) != 0 || !strings.Contains(got.Reason, reason) {
			t.Errorf("%s has the ports %v of all nodes, reason %q; want none, %q", lacks, got.Ingress, got.Reason, reason)
		}
	}
	check("first", "again", "ingress port 80 is already used by the older job first")
	bid := func(job string, ports ...api.Port) string {
		call := bidding.Call{Wire: wire.MaxVersion, Job: s.Table.Job("web").Spec, Incarnation: 7, Slots: []int{0}}
		call.Job.Name, call.Job.Ports = job, ports
		if r := s.Bidder.Bid("b", call, core.LocalFacts{HasImage: true}, s.Now).Refusal; r != nil {
			return r.Code + ": " + r.Reason
		}
		return ""
	}
	host := api.Port{Target: 80, Published: 80, Protocol: "tcp", Mode: "host"}
	other, udp, local, outside := host, host, host, host
	other.Published, udp.Protocol = 81, "udp"
	local.Published, outside.Published, outside.HostIP = 90, 90, "10.0.0.1"
	for what, tt := range map[string]struct{ got, want string }{
		"port 80 of a node":    {bid("web", host), "port_taken: port 80 is forwarded to job first on every node"},
		"port 81 of a node":    {bid("web", other), ""},
		"port 80/udp":          {bid("web", udp), ""},
		"port 90 of a node":    {bid("web", local), "port_taken: port 90 is forwarded to job local on every node"},
		"port 90 elsewhere":    {bid("web", outside), ""},
		"port 80 of all nodes": {bid("again", api.Port{Target: 80, Published: 80, Mode: api.PortIngress}), ""},
	} {
		if tt.got != tt.want {
			t.Errorf("a bid for %s: refusal %q, want %q", what, tt.got, tt.want)
		}
	}
	nodetest.Put(t, s.Core, s.Replica, change.Stop("first", api.WriteOptions{}), s.Now)
	check("again", "first", "the job is stopped")
}

// While an update changes to which port of the tasks a port of all nodes leads, it leads to that of the tasks
// that answer.
func TestPortOfAllNodesDuringAnUpdate(t *testing.T) {
	for name, tt := range map[string]struct {
		command []string // of the new version
		listens string
		want    int
	}{
		"the old tasks answer":       {[]string{"new"}, "3000", 3000},
		"the new port is open too":   {[]string{"new"}, "3000 8080", 8080},
		"nobody answers":             {[]string{"new"}, "", 8080},
		"only the port was changed":  {nil, "3000", 8080},
		"they listen somewhere else": {[]string{"new"}, "22", 8080},
	} {
		s := nodetest.NewServiceNode(t, time.Now())
		j := s.AddJob("site", "", func(j *api.Job) { j.Ports = []api.Port{{Target: 3000, Published: 80, Mode: api.PortIngress}} })
		s.Runs(j, "b", func(a *record.Assignment) { a.OpenPorts = tt.listens })
		spec := j.Spec.Spec()
		spec.Command, spec.Ports = tt.command, []api.Port{{Target: 8080, Published: 80, Mode: api.PortIngress}}
		nodetest.Put(t, s.Core, s.Replica, change.Replace(spec, api.WriteOptions{}), s.Now)
		if got := s.Service("site").Ingress; len(got) != 1 || got[0].Target != tt.want {
			t.Errorf("%s: port 80 of all nodes leads to %v, want %d", name, got, tt.want)
		}
	}
}
