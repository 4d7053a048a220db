package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
)

// jobNames are the jobs that the operator uses. specOf says what kind of job each is.
var jobNames = append(slices.Concat(mixedNames, networkJobs), jobScheduled, jobReplicated, jobFailover, jobUrgent,
	jobEarly, jobLarge, jobLate, jobProject, jobFailing, jobMail, jobScaled, jobLeft, jobRight, jobJoiner)

// mixedNames are the jobs that random mixes may use, since they run without any other job.
var mixedNames = []string{"web", "api", "freeze", "batch", "roll", "once", "batchlong", "patient", "data", "vault",
	"annex", "keeper", jobOneZone, jobOnePerNode, jobLimitedLater, jobSpread, jobGlobal,
	jobNoRollback, jobStopFirst, jobAnonymous, jobPublished, jobNAS}

// drawnNames are the jobs that random steps use.
var drawnNames = jobNames[:6]

// specOf returns the job of that name. Another version gives it another template.
func specOf(name string, replicas, version int) api.Job {
	j := api.NewJob()
	j.Name = name
	j.Driver = driverName
	j.Command = []string{"run", fmt.Sprint(version)}
	j.Replicas = replicas
	j.Resources = api.Resources{CPUs: 800, Memory: 64 << 20}
	j.StartTimeout = api.Duration(20 * time.Second)
	j.StopTimeout = api.Duration(time.Second)
	j.Image = "fetched"
	j.Update.Order = updateOrderOf(name)
	switch name {
	case "freeze":
		j.OnPartition = "freeze"
	case jobNAS:
		j.OnPartition, j.Volumes = "freeze", []api.Volume{nasVolume()}
	case "batch", "batchlong":
		j.Type, j.Restart.Policy = api.BatchJob, "on-failure"
	case jobFailing:
		j.Type = api.BatchJob
	case jobScheduled:
		j.Type, j.Schedule = api.BatchJob, "1 0 1 1 *"
	case "once":
		j.Type, j.Restart.Policy = api.BatchJob, "no"
	case "patient":
		j.FailoverAfter = api.Duration(20 * time.Second)
	case "roll":
		j.MaxParallel = 2
	case "vault":
		j.Volumes = namedVolumes()
	case jobReplicated:
		replicatedSpec(&j, version)
	case jobFailover:
		failoverSpec(&j)
	case "keeper":
		j.Secrets = pinFile()
	case "annex":
		j.Volumes = namedVolumes()[:1]
	case jobGlobal:
		j.Type = api.GlobalJob
		j.Replicas = 1
		j.Constraints = []string{"node.labels.zone!=us"}
	case jobPublished:
		j.Ports = []api.Port{{Published: 80, Target: 80, Mode: api.PortIngress}}
	case jobNoRollback:
		j.Update.FailureAction = api.FailurePause
	case jobFinishing:
		j.Restart.Policy = "on-failure"
	case "data", jobCorrupting:
		j.Volumes = []api.Volume{{Type: "bind", Source: "/srv/data", Target: "/data"}}
	}
	prioritySpec(&j)
	queueSpec(&j)
	scaledSpec(&j)
	placedSpec(&j)
	apartSpec(&j)
	sidecarSpec(&j)
	return j
}

// updateOrderOf returns the update order of the job of that name.
func updateOrderOf(name string) string {
	switch name {
	case jobWorker:
		return ""
	case jobStopFirst:
		return api.StopFirst
	default:
		return api.StartFirst // the scripts of updates expect an overlap, also with one replica
	}
}

// write has the node on a host execute a user's change of a job, as its API does. The record goes to the node's own disk and to other
// nodes. When it is on enough disks, the write is acknowledged. A node that is down or not ready drops the write.
func (s *Sim) write(at *host, what string, change change.Change) {
	a := at.agent
	if a != nil && !at.awake() && at.load.until > 0 {
		a.whenAwake(func() { s.write(at, what, change) })
		return
	}
	if !at.awake() || a.core.Phase.CheckReady() != nil {
		return
	}
	change.SawMajority = a.reachesMajority()
	next, err := s.next(a, change)
	if err != nil || next == nil {
		return
	}
	recs, err := next.Records(a.now())
	if err != nil {
		s.broken(err.Error())
		return
	}
	if !change.IsAutomatic {
		s.noteChange(a, next, change.SawMajority)
	}
	s.store(at, what, recs[0], recs[1:]...)
}

// store has a node write a record, and acknowledge it when it is on enough disks. Further records are written with it.
func (s *Sim) store(at *host, what string, r gossip.Record, with ...gossip.Record) {
	a := at.agent
	wanted := a.core.Peers.DurableDisks(a.now())
	on := map[*host]bool{}
	over := false
	count := func(h *host) {
		on[h] = true
		if !over && len(on) >= wanted {
			over = true
			s.note("acknowledged", what)
			s.acknowledged(r, on, wanted)
			s.faultAfterAck(on, wanted)
		}
	}
	if !a.put(func() { count(at) }, append(with, r)...) {
		return
	}
	s.note("write", at.name, what)
	if !strings.HasPrefix(what, action.RollBack{}.String()) &&
		!strings.HasPrefix(what, action.FollowSecrets{}.String()) && !strings.HasPrefix(what, "on schedule: ") {
		s.wrote[r.Key] = r.Stamp
	}
	if r.Removed {
		s.removals = append(s.removals, r)
	}
	a.askDisks(wanted-1, func() bool { return over }, func(id api.NodeID) {
		a.replicate(id, r, true, count, func() { over = true })
	})
}

// confirm calls done when the records of the keys are on as many disks as an award needs. That may
// never happen.
func (a *agent) confirm(job string, keys []string, done func()) {
	if len(keys) == 0 {
		done()
		return
	}
	recs := make([]gossip.Record, len(keys))
	for i, key := range keys {
		recs[i], _ = a.table.Get(key)
	}
	left := a.core.Peers.LeastAwardDisks(a.core.Table.Job(job), a.now())
	count := func() {
		left--
		if left == 0 {
			done()
		}
	}
	a.durable(count)
	a.askDisks(left-1, func() bool { return left <= 0 }, func(id api.NodeID) {
		sent, forward := a.synced(id), a.inTree()
		a.ask(id, func(dst *agent, answer func(func())) {
			if !dst.trusts(a, sent) {
				return
			}
			dst.takePush(a.id, forward, recs...)
			for _, r := range recs {
				if cur, _ := dst.table.Get(r.Key); cur.Stamp != r.Stamp {
					return // it has a greater record
				}
			}
			dst.durable(func() { answer(count) })
		}, func(error) {})
	})
}

// replicate sends a record to another node, after a sync if the two have not compared tables yet. It calls durable when that node has
// it on disk, or void if that node has a greater record. It does not send a record that has left the table by then.
func (a *agent) replicate(id api.NodeID, r gossip.Record, again bool, durable func(*host), void func()) {
	h := a.sim.byID[id]
	sent := a.synced(id)
	forward := a.inTree()
	if cur, ok := a.table.Get(r.Key); !ok || cur.Stamp.Compare(r.Stamp) != 0 {
		return
	}
	if !sent {
		a.sync(id)
		if again {
			a.after(time.Second, func() { a.replicate(id, r, false, durable, void) })
		}
		return
	}
	a.ask(id, func(dst *agent, answer func(func())) {
		if !dst.trusts(a, sent) {
			dst.sync(a.id)
			return
		}
		dst.takePush(a.id, forward, r)
		if cur, ok := dst.table.Get(r.Key); ok && cur.Stamp.Compare(r.Stamp) != 0 {
			answer(func() { // its record is greater or of another incarnation
				void()
				a.propagate(a.table.Merge(a.now(), cur), id)
			})
			return
		}
		dst.durable(func() { answer(func() { durable(h) }) })
	}, func(error) {})
}
