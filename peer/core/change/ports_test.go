package change_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
)

func withIngress(ports ...int) func(*api.Job) {
	return func(j *api.Job) {
		j.Ports = nil
		for _, port := range ports {
			j.Ports = append(j.Ports, api.Port{Target: 80, Published: port, Protocol: "tcp", Mode: api.PortIngress})
		}
	}
}

func TestNoWriteTakesAnIngressPort(t *testing.T) {
	s, o := nodetest.NewServiceNode(t, time.Now()), api.WriteOptions{}
	wiki := s.AddJob("wiki", "", nil).Spec
	s.AddJob("stopped", "", withIngress(443))
	nodetest.Put(t, s.Core, s.Replica, change.Stop("stopped", o), s.Now)
	s.AddJob("idle", "", withIngress(443))
	nodetest.Put(t, s.Core, s.Replica, change.Scale("idle", 0, o), s.Now)
	proxy := s.AddJob("proxy", "", withIngress(443)).Spec // neither of the two holds the port
	as := func(j api.Job, name string, edit func(*api.Job)) api.Job {
		j.Name = name
		edit(&j)
		return j
	}
	for what, tt := range map[string]struct {
		ch      change.Change
		refused bool
	}{
		"an older job gains it":   {change.Replace(as(wiki, "wiki", withIngress(443)), o), true},
		"a new job has two ports": {change.Create(as(wiki, "new", withIngress(8080, 443)), o), true},
		"a stopped job starts":    {change.Restart("stopped", o), true},
		"a job gets tasks again":  {change.Scale("idle", 1, o), true},
		"a stopped job changes":   {change.Replace(as(wiki, "stopped", withIngress(443, 444)), o), false},
		"the holder changes":      {change.Replace(as(proxy, "proxy", withIngress(80, 443)), o), false},
		"the holder restarts":     {change.Restart("proxy", o), false},
		"a port of the node": {change.Create(as(wiki, "new", func(j *api.Job) {
			j.Ports = []api.Port{{Target: 80, Published: 443}}
		}), o), false},
	} {
		_, err := s.Editor().Next(tt.ch, s.Now)
		_, _, dry := s.DryRun(tt.ch, nil, s.Now)
		for _, err := range []error{err, dry} {
			if (err != nil) != tt.refused || err != nil && (api.CodeOf(err) != api.PortTaken ||
				!strings.Contains(err.Error(), "ingress port 443: already in use by proxy")) {
				t.Errorf("%s: got %v, want a refusal that names proxy: %v", what, err, tt.refused)
			}
		}
	}
}

func TestRollBackLeavesAPortWithItsHolder(t *testing.T) {
	s := nodetest.NewServiceNode(t, time.Now())
	wiki := s.AddJob("wiki", "", withIngress(80, 443)).Spec
	wiki.Command, wiki.Ports = []string{"new"}, nil
	nodetest.Put(t, s.Core, s.Replica, change.Replace(wiki, api.WriteOptions{}), s.Now)
	s.AddJob("proxy", "", withIngress(443))
	nodetest.Put(t, s.Core, s.Replica, change.Of(action.RollBack{Job: "wiki", ETag: s.Table.Job("wiki").ETag, Why: "it failed"}), s.Now)
	got := s.Table.Job("wiki")
	if len(got.Spec.Command) > 0 || !got.Spec.HasIngress(80) || got.Spec.HasIngress(443) ||
		got.Rollback.Why != "it failed; port 443 stays with proxy" {
		t.Errorf("wiki has gone back to %q with the ports %v, since %q; want its earlier form with only port 80",
			got.Spec.Command, got.Spec.Ports, got.Rollback.Why)
	}
}
