package sim

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
)

// Scripts about tasks that leave a node with data, or should.

// misfire submits a job with data while only one node takes tasks, and that cannot start them. Then the tasks
// must start on other nodes, since there are no data yet.
func misfire(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise, p.promises = noise{}, promises{sturdy: true, prompt: 25 * time.Second}
	bad := rng.IntN(p.Nodes)
	p.add(at, bad, "fail", time.Minute)
	for i := range p.Nodes {
		if i != bad {
			p.add(at, i, "drain", 0)
			p.add(at+4*time.Second, i, "resume", 0)
		}
	}
	p.addWrite(at+2*time.Second, p.other(rng, bad), "submit", []string{"vault", "data"}[rng.IntN(2)], 1+rng.IntN(2))
	if rng.IntN(2) == 0 {
		p.add(at+3*time.Second, bad, "upgrade", time.Second)
	}
}

// abandoned says which data of a volume no task may find any more, since a user has given them up: those made until
// then, except the last ones, which their own node may still go on with.
type abandoned struct{ made, last int }

// asUsed makes a node record its data as if a task had used them already.
func asUsed(r, _ gossip.Record) gossip.Record {
	r.Value = bytes.Replace(r.Value, []byte(`"unused":true`), []byte(`"unused":false`), 1)
	return r
}

// hindsight divides the cluster. On one side a job finds the volumes of a removed one, on the other side a node
// that has not heard of the job removes them. The job must keep its data.
func hindsight(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise, p.promises, p.Nodes = noise{}, promises{sturdy: true, kept: true}, max(p.Nodes, 4)
	alone := 1 + rng.IntN(p.Nodes-2) // how many nodes are on the side without the job
	p.addWrite(at, rng.IntN(p.Nodes), "submit", "vault", 1+rng.IntN(2))
	p.addWrite(at+5*time.Second, rng.IntN(p.Nodes), "remove", "vault", 0)
	p.split(at+8*time.Second, alone, 20*time.Second)
	p.addWrite(at+10*time.Second, alone+rng.IntN(p.Nodes-alone), "submit", "vault", 1+rng.IntN(2))
	p.addWrite(at+12*time.Second+time.Duration(rng.Int64N(int64(8*time.Second))), rng.IntN(alone), "removevolumes", "vault", 0)
	p.addWrite(at+32*time.Second, rng.IntN(p.Nodes), "put", "vault", 1+rng.IntN(2))
}

// asNeedless makes a node remove volumes as if it knew that no task needs them.
func asNeedless(r, _ gossip.Record) gossip.Record {
	if r.Removed && strings.HasPrefix(r.Key, core.VolumePrefix) {
		r.Value = append([]byte(`{"unused":true,`), r.Value[1:]...)
	}
	return r
}

// retreat moves a task to another node, loses that node, and starts the task without the data, while the first
// node is away too. When that is back, it is the only one that takes tasks. The task must not find the old data.
func retreat(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise, p.promises, p.Nodes = noise{}, promises{sturdy: true, kept: true}, max(p.Nodes, 4)
	order := rng.Perm(p.Nodes)
	first, second, by := order[0], order[1], order[2]
	for _, i := range order[1:] {
		p.add(at, i, "drain", 0)
		p.add(at+4*time.Second, i, "resume", 0)
	}
	p.addWrite(at+time.Second, by, "submit", "vault", 1)
	p.addWrite(at+7*time.Second, by, "move", "vault", second)
	p.add(at+12*time.Second, second, "crash", 0)
	if rng.IntN(2) == 0 {
		p.add(at+12*time.Second, first, "crash", 0)
		for _, i := range order[2:] {
			p.add(at+15*time.Second, i, "drain", 0)
			p.add(at+45*time.Second, i, "resume", 0)
		}
		p.add(at+26*time.Second, first, "boot", 0)
	}
	p.addWrite(at+22*time.Second, by, "move", "vault", -1)
}

// move has a node move the first task of a job to the host with the number st.N, or to any if that is -1. If
// another host has an old copy of the data, the operator names one that has none.
func (s *Sim) move(at *host, st Step) {
	a := at.agent
	if !at.awake() || a.core.Ready() != nil || a.core.Job(st.Job) == nil {
		return
	}
	k, to := a.core.Job(st.Job).Slot(0), api.Node{}
	names, taken := a.core.Job(st.Job).Spec.BindingVolumes(0), core.Taken{Moments: map[string]time.Time{}}
	if st.N >= 0 {
		to = api.Node{ID: s.hosts[st.N].id, Name: s.hosts[st.N].name}
		if c := a.core.World(a.now()).CopiesOf(k); c != nil && c.Home == "" && slices.Contains(c.Nodes, to.ID) {
			for _, name := range c.Volumes {
				taken.Moments[name] = s.hosts[st.N].engine.moment(c.Volumes)
			}
			s.useCopies(s.hosts[st.N], c.Volumes)
		}
	}
	recs, err := a.core.MoveToCopy(k, to, taken, a.now())
	if err != nil {
		i := slices.IndexFunc(s.hosts, func(h *host) bool {
			return h.agent != nil && len(h.engine.lostVolumes(slices.Clone(names))) == len(names)
		})
		if i < 0 || st.N >= 0 {
			return
		}
		if recs, err = a.core.Move(k, api.Node{ID: s.hosts[i].id, Name: s.hosts[i].name}, a.now()); err != nil {
			return
		}
	}
	for _, name := range names {
		s.abandoned[name] = abandoned{s.madeVolumes, s.contents[name]}
		if st.N >= 0 {
			delete(s.abandoned, name) // whatever that host has
		}
		delete(s.contents, name)
	}
	for _, r := range recs {
		a.hold(r, func() {})
	}
}
