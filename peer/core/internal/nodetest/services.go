package nodetest

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// ServiceNode is a node that knows of jobs, and of the nodes b, c and d. All but d are of the second release, and c has failed.
type ServiceNode struct {
	Node
}

// NewServiceNode returns node a, which has started an hour before now.
func NewServiceNode(t *testing.T, now time.Time) *ServiceNode {
	member := func(id string, status members.Status) members.Member {
		return members.Member{ID: id, Boot: "b2", Status: status, Since: now.Add(-time.Hour),
			Tags: map[string]string{"n": id, "s": world.StateReady, "r": "2", "synced": "yes"}}
	}
	self := member("a", members.Alive)
	self.Boot = "b1"
	latest := member("d", members.Alive)
	latest.Tags["r"] = strconv.Itoa(record.Format)
	others := []members.Member{self, member("b", members.Alive), member("c", members.Failed), latest}
	c, table, _ := NewCore(t, now.Add(-time.Hour), &others)
	return &ServiceNode{Node{Core: c, T: t, Replica: table, Now: now}}
}

// AddJob creates a job later than all before it.
func (s *ServiceNode) AddJob(name, project string, change func(*api.Job)) *record.Job {
	s.T.Helper()
	spec := api.NewJob()
	spec.Name, spec.Driver = name, "fake"
	if project != "" {
		spec.Labels = map[string]string{api.LabelProject: project}
	}
	if change != nil {
		change(&spec)
	}
	s.Now = s.Now.Add(time.Second)
	Create(s.T, s.Core, s.Replica, spec, s.Now)
	return s.Table.Job(name)
}

// Runs writes the record of the first task of a job: it runs on a node and listens on port 80.
func (s *ServiceNode) Runs(j *record.Job, on string, change func(*record.Assignment)) {
	s.T.Helper()
	a := &record.Assignment{State: api.Running, Hash: j.Hash, OpenPorts: "80", Key: j.Slot(0),
		StartedAt: s.Now, Stamp: gossip.Stamp{Major: 2, Mid: on, Minor: 1, Writer: on + ".b2"}}
	if change != nil {
		change(a)
	}
	Learn(s.T, s.Core, s.Replica, a, s.Now)
}

// Service returns the service of a job.
func (s *ServiceNode) Service(job string) api.NamedService {
	s.T.Helper()
	all := status.Services(s.World(s.Now))
	at := slices.IndexFunc(all, func(one api.NamedService) bool { return one.Job == job })
	if at < 0 {
		s.T.Fatalf("there is no service of job %s: %+v", job, all)
	}
	return all[at]
}
