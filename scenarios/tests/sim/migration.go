package sim

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/runtime"
)

// dryAuction holds an auction that collects bids and awards nothing.
func (w *worker) dryAuction(e *effect.DryAuction, done func(error)) {
	e.Lot.Boot = w.boot
	au := &auction{Auction: bidding.NewAuction(e.Lot, &w.seq), id: e.Lot.ID, over: func(r bidding.Result) {
		e.Result = r
		done(nil)
	}}
	w.auctions[e.Lot.ID] = au
	w.apply(au, au.Start(w.now()))
	w.tickAuction(au)
}

// migrateVolumes copies volumes to another host. Data arrive only in the last pass, and are useless if a task writes to them meanwhile.
func (w *worker) migrateVolumes(e *effect.MigrateVolumes, done func(error)) {
	e.Incarnations, e.Existing = map[string]int64{}, nil
	takes := w.sim.between(500*time.Millisecond, 5*time.Second)
	from := &w.host.engine
	if e.Last {
		takes = w.sim.between(50*time.Millisecond, 500*time.Millisecond)
	}
	w.after(takes, func() {
		w.ask(e.To, func(dst *agent, answer func(func())) {
			made, there := map[string]int64{}, []string{}
			for _, name := range sortedKeys(e.Volumes) {
				to := &dst.host.engine
				v, ok := to.volumes[name]
				if ok && !v.left && !v.isCopy {
					there = append(there, name)
					continue
				}
				if !ok {
					v = volume{incarnation: e.Volumes[name], left: true} // empty
					if incarnation, takes := dst.core.Volumes.AcceptsCopy(name, w.id, dst.now()); takes && e.HasCopies {
						v.incarnation = incarnation
					}
				}
				if e.Last {
					v.data, v.isCopy = from.dataToSend(name), false
				}
				to.volumes[name], made[name] = v, v.incarnation
			}
			answer(func() {
				e.Incarnations = made
				e.Existing = there
				e.SnapshotTime = w.now()
				for name := range made {
					if v := from.volumes[name]; e.Last {
						v.left = true
						from.volumes[name] = v
					}
				}
				done(nil)
			})
		}, done)
	})
}

// dataToSend returns what another host gets of a volume: its data, or garbage if a running task has it mounted.
func (e *engine) dataToSend(name string) int {
	if slices.ContainsFunc(e.containers, func(c *runtime.Container) bool {
		return c.State == runtime.Running && slices.Contains(e.host.sim.mounts[c.ID], name)
	}) {
		e.host.sim.madeVolumes++
		return e.host.sim.madeVolumes
	}
	return e.volumes[name].data
}

// migrateTo has the node on at migrate the first task of st.Job with its volumes to the host with the index st.N.
func (s *Sim) migrateTo(at *host, st Step) {
	a := at.agent
	if !at.awake() || a.core.Phase.CheckReady() != nil || a.core.Table.Job(st.Job) == nil {
		return
	}
	send := volumes.PlanMigration(a.core.World(a.now()), a.core.Table.Job(st.Job).Slot(0), s.hosts[st.N].id)
	recs, err := a.core.Volumes.Migrate(send, a.now())
	if err != nil {
		return
	}
	for _, r := range recs {
		a.hold(r, func() {})
	}
}
