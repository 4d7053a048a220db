package mesh

import (
	"context"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api"
)

func TestPortScanIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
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

func TestGracePeriodOfAClosedPort(t *testing.T) {
	with := func(task api.ServiceTask) map[string]*api.NamedService {
		return byJob(api.NamedService{Job: "ftp", Ports: task.Ports, Tasks: []api.ServiceTask{task}})
	}
	before := new(table).with(with(api.ServiceTask{Task: "ftp.0@1", Ready: true, Ports: []int{21, 2000}}), nil, time.Now())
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
		_, got := before.closingAfter(with(tt.after), time.Now())[servicePort{job: "ftp", port: 2000}]
		if got != tt.want {
			t.Errorf("%s: got a grace period: %t, want %t", name, got, tt.want)
		}
	}
}
