package mesh

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
)

func TestPortScanIsBounded(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		dials := 0
		refuse := func(context.Context, Client, api.NodeID, string, uint16) (Conn, error) {
			dials++
			return nil, ErrClosed
		}
		m := Open(Config{File: filepath.Join(t.TempDir(), "addresses.json"), Dial: refuse})
		s := &api.NamedService{Job: "db", Tasks: []api.ServiceTask{{Task: "db.0@1", Ready: true}, {Task: "db.1@1", Ready: true}}}
		scan := func(user string, ports, want int) {
			t.Helper()
			dials = 0
			for port := range ports {
				m.dialUnlisted(t.Context(), Client{User: user}, s, port+1)
			}
			if dials != want {
				t.Errorf("%s tries %d ports: got %d dials, want %d", user, ports, dials, want)
			}
		}

		scan("scanner", 2000, maxUnlistedDials)
		scan("neighbour", 1, 2)
		time.Sleep(failedDialTime)
		synctest.Wait()
		scan("scanner", 10, 20)
		if got := len(m.backends.all); got != 0 {
			t.Errorf("got %d stored backends, want none", got)
		}
	})
}

// On the host's network, a port that the task does not list may belong to any program of that host.
func TestUnlistedPortOnTheHostNetwork(t *testing.T) {
	for onNode, want := range map[bool]int64{false: 1, true: 0} {
		balance(t, anywhere, func(s *balanced) {
			s.SetTraits(func(string) Traits { return Traits{OnNode: onNode} })
			web := &api.NamedService{Job: "web", Tasks: []api.ServiceTask{{Task: "a", Node: "a", Ready: true, Ports: []int{80}}}}
			if link := s.dialUnlisted(s.t.Context(), Client{}, web, 22); link != nil {
				link.Conn.Close()
			}
			s.want(fmt.Sprintf("dials with OnNode %t", onNode), s.a.dials.Load(), want, want)
		})
	}
}

func TestGracePeriodOfAClosedPort(t *testing.T) {
	with := func(task api.ServiceTask) map[string]*api.NamedService {
		return byJob(api.NamedService{Job: "ftp", Ports: task.Ports, Tasks: []api.ServiceTask{task}})
	}
	now := time.Now()
	before := new(table).with(with(api.ServiceTask{Task: "ftp.0@1", Ready: true, Ports: []int{21}}), nil, now)
	before = before.with(with(api.ServiceTask{Task: "ftp.0@1", Ready: true, Ports: []int{21, 2000}}), nil, now)
	for name, tt := range map[string]struct {
		after api.ServiceTask
		want  bool
	}{
		"the task has closed it":        {api.ServiceTask{Task: "ftp.0@1", Ready: true, Ports: []int{21}}, false},
		"a sidecar may be restarting":   {api.ServiceTask{Task: "ftp.0@1", Ready: true, Ports: []int{21}, HasSidecars: true}, true},
		"a replacement lacks it so far": {api.ServiceTask{Task: "ftp.0@2", Ready: true, Ports: []int{21}}, true},
		"the task is stopping":          {api.ServiceTask{Task: "ftp.0@1", Ports: []int{21}}, true},
		"only UDP ports are left":       {api.ServiceTask{Task: "ftp.0@1", Ready: true, UDPPorts: []int{69}}, true},
	} {
		_, got := before.closingAfter(with(tt.after), now)[servicePort{job: "ftp", port: 2000}]
		if got != tt.want {
			t.Errorf("%s: got a grace period: %t, want %t", name, got, tt.want)
		}
	}
}

// A task keeps serving port 9100 while it opens and closes port 2000.
func TestGracePeriodDependsOnThePort(t *testing.T) {
	for name, tt := range map[string]struct {
		published []int
		changes   []int // the seconds in which port 2000 opens and closes in turn; 0 is the node's first view of the service
		want      bool
	}{
		"a passive port":                      {nil, []int{60, 62}, false},
		"a passive port that is used again":   {nil, []int{60, 62, 63, 65, 71, 73}, false},
		"a published range of passive ports":  {[]int{1999, 2000, 2001}, []int{60, 62}, false},
		"the first port of a range":           {[]int{2000, 2001}, []int{60, 62}, false},
		"the last port of a range":            {[]int{1999, 2000}, []int{60, 62}, false},
		"a published port":                    {[]int{2000, 9100}, []int{60, 62}, true},
		"another port is published":           {[]int{9100}, []int{60, 62}, false},
		"open for long":                       {nil, []int{60, 70}, true},
		"open for long, in a range":           {[]int{2000, 2001}, []int{60, 3600}, true},
		"open since before the agent started": {nil, []int{0, 2}, true},
		"a server that restarts twice":        {nil, []int{60, 600, 606, 608}, true},
		"a passive port after a long use":     {nil, []int{60, 600, 700, 702}, false},
	} {
		start := time.Now()
		current := new(table)
		update := func(second int, ports ...int) {
			s := api.NamedService{Job: "web", Ports: ports, Tasks: []api.ServiceTask{{Task: "web.0@1", Ready: true, Ports: ports}}}
			for _, port := range tt.published {
				s.Ingress = append(s.Ingress, api.Port{Published: port + 10000, Target: port})
			}
			current = current.with(byJob(s), nil, start.Add(time.Duration(second)*time.Second))
		}

		if tt.changes[0] > 0 {
			update(0, 9100)
		}
		for pair := range slices.Chunk(tt.changes, 2) {
			update(pair[0], 2000, 9100)
			update(pair[1], 9100)
		}
		if _, got := current.closing[servicePort{job: "web", port: 2000}]; got != tt.want {
			t.Errorf("%s: got a grace period: %t, want %t", name, got, tt.want)
		}
	}
}
