package sim

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/volumes"
)

// abandoned says which data of a volume no task may find any more, since a user has given them up: those made until
// then, except the last ones, which their own node may still go on with.
type abandoned struct{ made, last int }

// move has a node move the first task of a job to the host with the index st.N, or to any if that is -1. If another host has an old
// copy of the data, the operator names one that has none.
func (s *Sim) move(at *host, st Step) {
	a := at.agent
	if !at.awake() || a.core.Phase.CheckReady() != nil || a.core.Table.Job(st.Job) == nil {
		return
	}
	k, to := a.core.Table.Job(st.Job).Slot(0), api.Node{}
	names := a.core.Table.Job(st.Job).Spec.BindingVolumes(0)
	taken := volumes.Promoted{SnapshotTimes: map[string]time.Time{}}
	if st.N >= 0 {
		to = api.Node{ID: s.hosts[st.N].id, Name: s.hosts[st.N].name}
		if c := a.core.World(a.now()).CopiesOf(k); c != nil && slices.Contains(c.Nodes, to.ID) {
			if c.Primary != "" {
				s.migrateTo(at, st)
				return
			}
			for _, name := range c.Volumes {
				taken.SnapshotTimes[name] = s.hosts[st.N].engine.snapshotTime(c.Volumes)
			}
			s.promote(s.hosts[st.N], c.Volumes)
		}
	}
	recs, err := a.core.Volumes.MoveToCopy(k, to, taken, a.now())
	if err != nil {
		i := slices.IndexFunc(s.hosts, func(h *host) bool {
			return h.agent != nil && len(h.engine.lostVolumes(slices.Clone(names))) == len(names)
		})
		if i < 0 || st.N >= 0 {
			return
		}
		recs, err = a.core.Volumes.Move(k, api.Node{ID: s.hosts[i].id, Name: s.hosts[i].name}, a.now())
		if err != nil {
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
