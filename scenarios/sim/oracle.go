package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// A Violation is a broken promise: an invariant of the cluster that did not hold in a run.
type Violation struct {
	Rule string // one word, such as "lost"
	What string // what happened
}

func (v *Violation) Error() string { return v.Rule + ": " + v.What }

// oracle records what has happened, and checks the promises.
type oracle struct {
	violation   *Violation
	acked       []ack
	startsOf    map[string]int                     // by job
	wrote       map[string]gossip.Stamp            // the last write to each job, acknowledged or not
	ackedBy     map[string]string                  // the writer of each acknowledged version of a job
	removals    []gossip.Record                    // all removals of jobs, acknowledged or not
	quarantined map[string][]gossip.Stamp          // the stamps of the jobs that a sync has quarantined
	counted     map[string]map[api.NodeID]bool     // for each expired tombstone, the members at that time
	last        map[string]uint64                  // the highest epoch of a slot that started on a node
	completed   map[string]time.Duration           // when a batch slot's task exited with 0 by itself
	worked      map[string]bool                    // batch slots whose task exited with 0 in any way
	broke       map[string]time.Duration           // when a task of the slot last ended by itself
	ran         map[string]string                  // the last task of a slot, and its host
	destroyed   int                                // how many disks were destroyed
	removed     map[api.NodeID]bool                // nodes that were removed from the cluster
	given       map[string]api.NodeID              // who accepted each award
	spared      map[string]bool                    // the slots that have had a spare
	takes       map[string]string                  // who last accepted each slot
	accepts     map[*host][]gossip.Record          // the awards that a node has said it accepts
	failures    map[record.SlotKey][]time.Duration // when starts of a slot failed
	stays       map[string]api.NodeID              // where slots are that have no reason to move
	keeps       map[string]bool                    // containers that have no reason to stop
	overdue     map[string]time.Duration           // since when something is wrong that may not last
	knows       map[string]map[*host]bool          // the hosts that have heard of an attempt
	newest      map[string]gossip.Stamp            // the last attempt at each slot of the job "freeze"
	unwanted    map[string]bool                    // containers that were stopped as unwanted
	commands    map[string][]string                // the command of each container
	dataNodes   map[string]api.NodeID              // which node has the data of each slot
	mounts      map[string][]string                // the volumes of each container
	contents    map[string]int                     // the data that a task found in each volume
	abandoned   map[string]abandoned               // the data that a user has given up, by volume
	madeVolumes int                                // counts up to give each content of a volume a number
	pinned      map[string][]string                // the digests that the registry gave for each job
	rewound     bool                               // whether the backup of a disk was restored

	diverged map[int]*host // the hosts with diverged data, by the number of those data

	corrupted        bool // the data of jobCorrupting are lost
	corruptingStarts int  // how often the task of jobCorrupting has started
}

func newOracle() oracle {
	return oracle{
		startsOf:    map[string]int{},
		worked:      map[string]bool{},
		broke:       map[string]time.Duration{},
		ran:         map[string]string{},
		quarantined: map[string][]gossip.Stamp{},
		counted:     map[string]map[api.NodeID]bool{},
		last:        map[string]uint64{},
		completed:   map[string]time.Duration{},
		removed:     map[api.NodeID]bool{},
		given:       map[string]api.NodeID{},
		accepts:     map[*host][]gossip.Record{},
		failures:    map[record.SlotKey][]time.Duration{},
		overdue:     map[string]time.Duration{},
		knows:       map[string]map[*host]bool{},
		newest:      map[string]gossip.Stamp{},
		unwanted:    map[string]bool{},
		keeps:       map[string]bool{},
		dataNodes:   map[string]api.NodeID{},
		mounts:      map[string][]string{},
		contents:    map[string]int{},
		diverged:    map[int]*host{},
		abandoned:   map[string]abandoned{},
		pinned:      map[string][]string{},
		spared:      map[string]bool{},
		takes:       map[string]string{},
		commands:    map[string][]string{},
		wrote:       map[string]gossip.Stamp{},
		ackedBy:     map[string]string{},
	}
}

func (s *Sim) violate(rule, format string, args ...any) {
	if s.violation == nil {
		s.violation = &Violation{rule, fmt.Sprintf(format, args...)}
		s.note("violation", s.violation.Error())
	}
}

// broken records the violation "protocol": nodes did not understand each other, or a core gave a wrong result.
func (s *Sim) broken(what string) { s.violate("protocol", "%s", what) }

func slotOf(l runtime.Labels) string { return fmt.Sprintf("%s/%d/%d", l.Job, l.Incarnation, l.Slot) }

// instances returns the running containers of a slot on all hosts.
func (s *Sim) instances(slot string) (out []*runtime.Container) {
	for _, h := range s.hosts {
		for _, c := range h.engine.containers {
			if c.State == runtime.Running && slotOf(c.Labels) == slot {
				out = append(out, c)
			}
		}
	}
	return out
}

// started checks what must hold whenever a container starts.
func (s *Sim) started(h *host, c *runtime.Container) {
	h.counts(&s.starts, 1)
	s.startsOf[c.Labels.Job]++
	s.note("start", h.name, c.Labels.Task().String())
	var used api.Resources
	for _, o := range h.engine.containers {
		if o.State == runtime.Running && o.Labels.Node == c.Labels.Node {
			used = used.Add(o.Labels.Resources)
		}
	}
	if !used.Fits(h.room) {
		s.violate("overcommit", "%s starts %s, and then uses %v of %v", h.name, c.Labels.Task(), used, h.room)
	}
	if why := s.crowded(jobOnePerNode); s.plan.constraintsHold && why != "" {
		s.violate("crowded", "%s", why)
	}
	s.checkGlobalNode(h, c.Labels)
	s.checkNoRerun(h, c)
	s.checkRun(h, c)
	s.checkAttempt(h, c)
	s.checkStorage(h, c)
	slot := slotOf(c.Labels)
	instances := s.instances(slot)
	if (s.plan.batchOnce && batch(c.Labels.Job) || s.plan.oneInstance && !s.spared[slot]) && len(instances) > 1 {
		s.violate("twice", "%s runs more than once:%s", c.Labels.Task(), places(instances))
	}
	if at, ok := s.completed[slot]; ok && s.plan.batchOnce && s.now-at > 5*time.Second {
		s.violate("rerun", "%s starts %s, which had completed", h.name, c.Labels.Task())
	}
}

// checkAttempt checks a container that starts against the earlier attempts of its slot, and notes it as the last.
func (s *Sim) checkAttempt(h *host, c *runtime.Container) {
	slot := slotOf(c.Labels)
	key := string(c.Labels.Node) + " " + slot
	if c.Labels.Epoch < s.last[key] && !h.revives(c.Labels) {
		s.violate("epoch", "%s starts %s after epoch %d", h.name, c.Labels.Task(), s.last[key])
	}
	s.last[key] = max(s.last[key], c.Labels.Epoch)
	if at, ok := s.stays[slot]; ok && at != c.Labels.Node && !s.spared[slot] {
		s.violate("moved", "%s starts %s, which had no reason to move", h.name, c.Labels.Task())
	}
	notes := 3 // of an award; it is forgotten only with as many disks
	if s.plan.Nodes == 3 {
		notes = 2
	}
	if was := s.ran[slot]; c.Labels.Job == "once" && was != "" && s.destroyed < notes && !s.rewound {
		s.violate("again", "%s starts %s, whose slot may run only once and ran as %s", h.name, c.Labels.Task(), was)
	}
	if was := s.ran[slot]; s.plan.oneAttempt && was != "" && !s.spared[slot] {
		s.violate("restless", "%s starts %s, whose slot has already run as %s", h.name, c.Labels.Task(), was)
	}
	s.ran[slot] = c.Labels.Task().String() + " on " + h.name
}

// checkStorage checks the data of a container that starts, if its job has any.
func (s *Sim) checkStorage(h *host, c *runtime.Container) {
	if s.plan.dataStay && (c.Labels.Job == "data" || c.Labels.Job == jobAnonymous) {
		s.checkData(h, c)
	}
	if s.plan.dataStay && (c.Labels.Job == "vault" || c.Labels.Job == "annex" || c.Labels.Job == jobReplicated) {
		s.checkVolumes(h, c, s.mounts[c.ID])
		s.checkAlone(c)
	}
	if c.Labels.Job == jobFailover {
		s.checkFailoverStart(h, c)
	}
	s.checkDisk(h, c)
	if c.Labels.Job == jobNAS {
		s.checkOneWriter(c)
	}
}

// checkData checks that a task with data starts where its data is, and alone.
func (s *Sim) checkData(h *host, c *runtime.Container) {
	slot := c.Labels.Task().Slot()
	if at, ok := s.dataNodes[slot]; ok && at != c.Labels.Node {
		s.violate("strayed", "%s starts %s, whose data is on another node", h.name, c.Labels.Task())
	}
	s.dataNodes[slot] = c.Labels.Node
	s.checkAlone(c)
}

// checkAlone checks that no other instance of c's slot runs, since both would write to its data.
func (s *Sim) checkAlone(c *runtime.Container) {
	for _, o := range s.hosts {
		for _, other := range o.engine.containers {
			if runsBeside(other, c) {
				s.violate("twice", "%s writes to the data of %s, which still runs", c.Labels.Task(), other.Labels.Task())
			}
		}
	}
}

// runsBeside reports whether other is another running instance of the task of c, in any incarnation of its job.
func runsBeside(other, c *runtime.Container) bool {
	sameTask := other.Labels.Job == c.Labels.Job && other.Labels.Slot == c.Labels.Slot
	return sameTask && other != c && other.State == runtime.Running
}

// unreachable reports whether h cannot reach the node of the instance c, although that node neither gives up its tasks nor was removed
// from the cluster. So the instance may still serve its slot.
func (s *Sim) unreachable(h *host, c *runtime.Container) bool {
	o := s.byID[c.Labels.Node]
	leaving := o != nil && (o.left || o.leaving || o.draining) // its tasks have to move
	if c.Labels.Node == h.id || s.removed[c.Labels.Node] || leaving {
		return false
	}
	return o != nil && (o.agent == nil || h.agent == nil || !s.reaches(h, o))
}

// attemptIn names the attempt in the record of a slot.
func attemptIn(r gossip.Record) string {
	return fmt.Sprintf("%s@%d %s", r.Key, r.Stamp.Major, r.Stamp.Mid)
}

// attempt names the attempt that a container belongs to, as attemptIn does.
func attempt(l runtime.Labels) string { return fmt.Sprintf("a/%s@%d %s", slotOf(l), l.Epoch, l.Node) }

// heard notes which attempts a host learns of, and checks those that it accepts itself.
func (s *Sim) heard(a *agent, news []gossip.Record) {
	for _, r := range news {
		if !strings.HasPrefix(r.Key, "a/") {
			continue
		}
		of := attemptIn(r)
		if s.knows[of] == nil {
			s.knows[of] = map[*host]bool{}
		}
		if r.Stamp.Mid == string(a.id) && !s.knows[of][a.host] {
			s.checkFrozen(a.host, r)
		}
		s.knows[of][a.host] = true
	}
}

// checkFrozen checks what must hold when a host accepts a slot of the job "freeze": no instance of it runs on a node that the host
// takes for dead. The host may not know of three kinds of instances: one that only its own node has heard of; one whose attempt has a
// smaller stamp than a later one, since the table keeps only one record; and one that was replaced a moment ago, as in an update.
func (s *Sim) checkFrozen(h *host, r gossip.Record) {
	slot := strings.TrimPrefix(r.Key, "a/")
	if !strings.HasPrefix(slot, "freeze/") {
		return
	}
	for _, o := range s.instances(slot) {
		knows := s.knows[attempt(o.Labels)]
		of := gossip.Stamp{Major: o.Labels.Epoch, Mid: string(o.Labels.Node)}
		if of.Compare(s.newest[slot]) < 0 || h.agent == nil || h.agent.holdsAlive(o.Labels.Node) {
			continue
		}
		couldTell := func(who *host) bool {
			witness := knows[who] && who.id != o.Labels.Node && who.agent != nil
			return witness && (who == h || s.reaches(h, who))
		}
		if s.unreachable(h, o) && slices.ContainsFunc(s.hosts, couldTell) {
			s.violate("twice", "%s accepts %s, which runs on a node that it cannot reach:%s", h.name, slot, places(s.instances(slot)))
		}
	}
	if of := (gossip.Stamp{Major: r.Stamp.Major, Mid: r.Stamp.Mid}); of.Compare(s.newest[slot]) > 0 {
		s.newest[slot] = of
	}
}

func places(instances []*runtime.Container) string {
	out := ""
	for _, c := range instances {
		out += fmt.Sprintf(" %s as %s", c.ID, c.Labels.Task())
	}
	return out
}

// ended checks what must hold whenever a container ends.
func (s *Sim) ended(h *host, c *runtime.Container) {
	s.note("ended", h.name, c.Labels.Task().String(), fmt.Sprint(c.ExitCode))
	slot := slotOf(c.Labels)
	if (batch(c.Labels.Job) || c.Labels.Job == jobFinishing) && c.ExitCode == 0 && !c.Interrupted {
		s.worked[slot] = true
		if !h.engine.ending[c.ID] { // a task that was told to exit is not complete
			s.completed[slot] = s.now
		}
	}
	s.checkSurvivesTableLoss(h, c)
	s.checkNotStopped(h, c)
	s.checkUnavailable(c)
	s.checkCurrentStays(c)
	if s.plan.fetchFirst && c.ExitCode == exitStopped && !s.unwanted[c.ID] {
		s.checkFetched(c)
	}
	if s.plan.alwaysServed && len(s.instances(slot)) == 0 && !s.unwanted[c.ID] {
		s.violate("gap", "%s ended with code %d, and no other copy serves its slot", c.Labels.Task(), c.ExitCode)
	}
	if c.ExitCode != exitStopped {
		s.broke[slot] = s.now
	}
	if s.plan.startFirst && c.ExitCode == exitStopped {
		s.checkReplaced(c)
	}
}

// checkReplaced checks, when the instance c of a service was stopped, that another serves its slot if that is wanted.
func (s *Sim) checkReplaced(c *runtime.Container) {
	slot := slotOf(c.Labels)
	if batch(c.Labels.Job) || len(s.instances(slot)) > 0 || s.unwanted[c.ID] {
		return
	}
	if at, ok := s.broke[slot]; ok && s.now-at < time.Second {
		return // the next instance had proved itself, and has crashed while this one was stopping
	}
	wanted := false
	for _, o := range s.hosts { // it is a violation if all nodes that know the job want the slot
		if !o.ready() {
			continue
		}
		j := o.agent.core.Table.Job(c.Labels.Job)
		if j == nil {
			continue // it may have forgotten the job
		}
		if j.Incarnation() != c.Labels.Incarnation || !j.Wants(c.Labels.Slot) {
			return
		}
		wanted = true
		if rec := o.agent.core.Table.Slot(j.Slot(c.Labels.Slot)); rec != nil && rec.StopFirst {
			return // there is no room for both
		}
	}
	if wanted {
		s.violate("gap", "%s was stopped, and no other copy serves its slot", c.Labels.Task())
	}
}

// checkFetched checks, when the instance c was stopped, that some node has the image of its job's current version.
func (s *Sim) checkFetched(c *runtime.Container) {
	for _, h := range s.hosts {
		if h.agent == nil {
			continue
		}
		if j := h.agent.core.Table.Job(c.Labels.Job); j == nil || h.engine.fetched[j.Hash] {
			return
		}
	}
	s.violate("starved", "%s was stopped before any node had the next image", c.Labels.Task())
}

// accepted checks that a node has room for the slots that it accepts, and may accept them.
func (s *Sim) accepted(a, from *agent, recs []gossip.Record) {
	for _, r := range recs {
		k := keyOf(r)
		s.noteSpare(a, r)
		if had := s.takes[r.Key]; s.plan.oneAttempt && had != "" && len(s.spared) == 0 {
			s.violate("restless", "%s accepts %s, which %s has accepted before", a.host.name, r, had)
		}
		s.takes[r.Key] = a.host.name
		if j := a.core.Table.Job(k.Job); j == nil || j.Incarnation() != k.Incarnation || !j.Wants(k.Slot) {
			s.violate("unwanted", "%s accepts %s, although its own table does not want the slot", a.host.name, r)
		}
		s.checkPlace(a.host, k.Job)
		award := fmt.Sprintf("%s of %s", r, from.boot)
		s.note("accept", a.host.name, award)
		if other, ok := s.given[award]; ok && other != a.id {
			s.violate("reused", "%s was accepted by two nodes", award)
		}
		s.given[award] = a.id
	}
	if len(recs) == 0 {
		return
	}
	if j := a.core.Table.Job(keyOf(recs[0]).Job); s.plan.serialized && len(s.spared) == 0 && s.inMotion(j) > j.Spec.MaxParallel {
		s.violate("pace", "%d slots of %s move at once", s.inMotion(j), j.Spec.Name)
	}
	if ledger, _ := a.core.Ledger.Committed(); ledger.Free().CPUs < 0 || ledger.Free().Memory < 0 {
		s.violate("overcommit", "%s has accepted more tasks than it has room for", a.host.name)
	}
}

// inMotion counts the slots of a job that run while another node has accepted them.
func (s *Sim) inMotion(j *record.Job) (n int) {
	for i := range j.Spec.Replicas {
		for _, h := range s.hosts {
			if h.agent == nil {
				continue
			}
			a := h.agent.core.Table.Slot(j.Slot(i))
			starting := a != nil && a.Owner() == h.id && a.State.Live() && a.State != api.Running
			if starting && len(s.instances(fmt.Sprintf("%s/%d/%d", j.Spec.Name, j.Incarnation(), i))) > 0 {
				n++
			}
		}
	}
	return n
}

// promised notes that a node has told a coordinator which awards it accepts.
func (s *Sim) promised(a *agent, recs []gossip.Record) {
	s.accepts[a.host] = append(s.accepts[a.host], recs...)
}

// checkAccepted checks that a node that starts again knows which awards it has accepted.
func (s *Sim) checkAccepted(a *agent) {
	for _, r := range s.accepts[a.host] {
		k := keyOf(r)
		if j, rec := a.core.Table.Job(k.Job), a.core.Table.Slot(k); j != nil &&
			j.Incarnation() == k.Incarnation && (rec == nil || rec.Epoch() < r.Stamp.Major) {
			s.violate("forgotten", "%s starts again, and has lost %s, which it had accepted", a.host.name, r)
		}
	}
}

// At most failuresMost starts of a slot may fail within failuresIn, as the pause between them
// grows.
const (
	failuresIn   = 40 * time.Second
	failuresMost = 20
)

func (s *Sim) failed(k record.SlotKey) {
	f := append(s.failures[k], s.now)
	s.failures[k] = f
	if n := len(f) - failuresMost; n >= 0 && s.now-f[n] < failuresIn && len(f) > failuresMost {
		s.violate("hurry", "%s failed to start %d times within %s", k, failuresMost, s.now-f[n])
	}
}

// stay notes where each slot runs that has one instance. From then on, it must not move.
func (s *Sim) stay() {
	s.stays = map[string]api.NodeID{}
	for _, h := range s.hosts {
		for _, c := range h.engine.containers {
			if slot := slotOf(c.Labels); len(s.instances(slot)) == 1 && c.State == runtime.Running {
				s.stays[slot] = c.Labels.Node
			}
		}
	}
}

// keyOf returns the slot of a record.
func keyOf(r gossip.Record) (k record.SlotKey) {
	parts := strings.Split(r.Key, "/") // a core made the key, so it has all parts
	k.Job = parts[1]
	k.Incarnation, _ = strconv.ParseInt(parts[2], 10, 64)
	k.Slot, _ = strconv.Atoi(parts[3])
	return k
}
