package soak

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// An Instance is one running process of a task, with what its environment says.
type Instance struct {
	lab.Instance
	Incarnation string        // the job's incarnation: a job that is removed and made again has another one
	Spec        string        // the specification that it was started with
	Takes       api.Resources // what was reserved for it
}

// A Gap is a time in which no instance of a wanted task ran.
type Gap struct {
	Task  string
	Node  api.NodeID // the node of the last instance
	Since time.Time
	For   time.Duration
	Cause Kind // the fault of that node when the instance was gone; "" for none
}

// A watch finds broken promises in samples of the process table. It has no clock and does no I/O.
type watch struct {
	offers  map[api.NodeID]api.Resources
	samples int
	faults  []string
	gaps    []Gap

	over  map[api.NodeID]bool // nodes that were over capacity at the last sample
	twice map[string]bool     // "TASK of INCARNATION" of tasks that ran twice at the last sample
	last  map[string]lastSeen // of each task that must always run
	split splits
}

// A lastSeen says where a task was last seen.
type lastSeen struct {
	node  api.NodeID
	since time.Time // when it was first missed; zero while it runs
	cause Kind      // the fault of the node at that time
}

func newWatch() *watch {
	return &watch{offers: map[api.NodeID]api.Resources{}, over: map[api.NodeID]bool{},
		twice: map[string]bool{}, last: map[string]lastSeen{}, split: splits{}}
}

// A sample is the process table at one time, with what is needed to judge it.
type sample struct {
	at        time.Time
	instances []Instance
	always    map[string]bool                                   // tasks that must always run; a time without one is a repair
	single    func(task string) bool                            // reports whether a task must not run twice
	apart     func(a, b api.NodeID, first, last time.Time) bool // see injector.apart
	faultOf   func(api.NodeID) Kind                             // the present fault of a node
}

// take checks a sample.
func (w *watch) take(s sample) {
	w.samples++
	w.capacity(s)
	there, incarnations := map[string][]Instance{}, map[string][]Instance{}
	for _, c := range s.instances {
		there[c.Task] = append(there[c.Task], c)
		if s.single(c.Task) {
			incarnations[c.Task+" of "+c.Incarnation] = append(incarnations[c.Task+" of "+c.Incarnation], c)
			w.split.note(c, s.at)
		}
	}
	w.repairs(s, there)
	for task, instances := range incarnations {
		twice := len(instances) > 1
		if twice && !w.twice[task] && !w.split.explain(instances, s.apart) {
			w.fault(s.at, "%s, which must not run twice, has copies %v", task, instances)
		}
		w.twice[task] = twice
	}
}

func (w *watch) fault(at time.Time, format string, args ...any) {
	w.faults = append(w.faults, at.Format("15:04:05.000 ")+fmt.Sprintf(format, args...))
}

// capacity finds nodes whose tasks take more than the node offers.
func (w *watch) capacity(s sample) {
	takes, has := map[api.NodeID]api.Resources{}, map[api.NodeID][]string{}
	for _, c := range s.instances {
		takes[c.Node] = takes[c.Node].Add(c.Takes)
		has[c.Node] = append(has[c.Node], fmt.Sprintf("%s@%d %s", c.Task, c.Epoch, c.Takes))
	}
	for _, id := range slices.Sorted(maps.Keys(takes)) {
		offer, known := w.offers[id]
		over := known && !takes[id].Fits(offer)
		if over && !w.over[id] {
			w.fault(s.at, "node %s offers %s and runs %s: %s", id.Short(), offer, takes[id], strings.Join(has[id], "; "))
		}
		w.over[id] = over
	}
}

// repairs notes the tasks that have gone, and the gaps of those that are back.
func (w *watch) repairs(s sample, there map[string][]Instance) {
	for task := range w.last {
		if !s.always[task] { // it is not wanted any more
			delete(w.last, task)
		}
	}
	for task := range s.always {
		last, known := w.last[task]
		instances := there[task]
		switch {
		case len(instances) == 0 && known && last.since.IsZero():
			last.since, last.cause = s.at, s.faultOf(last.node)
			w.last[task] = last
		case len(instances) > 0:
			if known && !last.since.IsZero() {
				w.gaps = append(w.gaps, Gap{task, last.node, last.since, s.at.Sub(last.since), last.cause})
			}
			w.last[task] = lastSeen{node: instances[len(instances)-1].Node}
		}
	}
}

// missing returns the tasks that have not come back.
func (w *watch) missing() []string {
	var all []string
	for task, last := range w.last {
		if !last.since.IsZero() {
			all = append(all, task)
		}
	}
	slices.Sort(all)
	return all
}
