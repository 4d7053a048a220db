package sim

import (
	"fmt"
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
	failedRuns  map[string]int                     // how often the program of each slot of jobFailing has failed
	broke       map[string]time.Duration           // when a task of the slot last ended by itself
	ran         map[string]string                  // the last task of a slot, and its host
	destroyed   int                                // how many disks were destroyed
	removed     map[api.NodeID]bool                // nodes that were removed from the cluster
	given       map[string]api.NodeID              // who accepted each award
	spared      map[string]bool                    // the slots that have had a spare
	sparedJobs  map[string]bool                    // the jobs of those slots
	takes       map[string]string                  // who last accepted each slot
	accepts     map[*host][]gossip.Record          // the awards that a node has said it accepts
	failures    map[record.SlotKey][]time.Duration // when starts of a slot failed
	stays       map[string]api.NodeID              // where slots are that have no reason to move
	keeps       map[string]bool                    // containers that have no reason to stop
	originals   map[string]bool                    // containers that have to survive the pause or outage of one node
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

	heardFinished map[string]bool // by host and slot: the host has heard that the task has finished
	unaware       map[string]bool // the attempts that replaced a lost owner before their host heard that

	changes       map[changeID]userChange // the users' changes to jobs
	majorityWrote map[string]bool         // the keys of the jobs that were changed with a majority

	moves   moveHistory
	traffic traffic

	corrupted        bool // the data of jobCorrupting are lost
	corruptingStarts int  // how often the task of jobCorrupting has started
}

func newOracle() oracle {
	return oracle{
		startsOf:    map[string]int{},
		worked:      map[string]bool{},
		failedRuns:  map[string]int{},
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
		originals:   map[string]bool{},
		dataNodes:   map[string]api.NodeID{},
		mounts:      map[string][]string{},
		contents:    map[string]int{},
		diverged:    map[int]*host{},
		abandoned:   map[string]abandoned{},
		pinned:      map[string][]string{},
		spared:      map[string]bool{},
		sparedJobs:  map[string]bool{},
		takes:       map[string]string{},
		commands:    map[string][]string{},
		wrote:       map[string]gossip.Stamp{},
		ackedBy:     map[string]string{},

		moves: moveHistory{afterChaos: map[string]int{}},

		changes:       map[changeID]userChange{},
		majorityWrote: map[string]bool{},

		heardFinished: map[string]bool{},
		unaware:       map[string]bool{},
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

// attemptIn names the attempt in the record of a slot.
func attemptIn(r gossip.Record) string {
	return fmt.Sprintf("%s@%d %s", r.Key, r.Stamp.Major, r.Stamp.Mid)
}

// attempt names the attempt that a container belongs to, as attemptIn does.
func attempt(l runtime.Labels) string { return fmt.Sprintf("a/%s@%d %s", slotOf(l), l.Epoch, l.Node) }

// keyOf returns the slot of a record.
func keyOf(r gossip.Record) (k record.SlotKey) {
	parts := strings.Split(r.Key, "/") // a core made the key, so it has all parts
	k.Job = parts[1]
	k.Incarnation, _ = strconv.ParseInt(parts[2], 10, 64)
	k.Slot, _ = strconv.Atoi(parts[3])
	return k
}
