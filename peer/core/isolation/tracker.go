package isolation

import (
	"reflect"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A Tracker keeps a node's policy current, and examines only the jobs that have changed.
type Tracker struct {
	cursor  index.Cursor
	policy  Policy
	marks   map[string][]string // by job: the networks that it marks as internal
	markers map[string]int      // by network: how often it occurs in marks
}

// NewTracker returns a Tracker that continues from the policy of the node's previous agent.
func NewTracker(last Policy) *Tracker {
	return &Tracker{policy: last, marks: map[string][]string{}, markers: map[string]int{}}
}

// Update returns which networks each job is on, and whether they are isolated. The result equals (==)
// the previous one if nothing has changed. runningKnown is false if the node's running containers
// have not been listed.
func (t *Tracker) Update(w *world.World, running []action.Container, runningKnown bool) Policy {
	// Only a stored setting lifts isolation, because the node may have lost its cluster state.
	staysIsolated := t.policy.Isolated && (w.NotReady != nil || !w.Index.Isolation.IsStored())
	t.policy.Isolated = w.Index.Isolation.Isolated || staysIsolated

	names, all := t.cursor.Next(w.Index, w.Now)
	if all {
		names = slices.AppendSeq(names, t.policy.Jobs.Keys())
	}
	names = append(names, t.updateMarks(w, names)...)

	for _, name := range names {
		if job := w.Index.Job(name); job != nil && !job.Removed {
			t.attach(w, job)
			continue
		}
		if !t.policy.Jobs.Has(name) {
			continue
		}

		// A removed job keeps its networks for as long as it may have containers on this node.
		hasContainers := slices.ContainsFunc(running, func(c action.Container) bool { return c.Labels.Job == name })
		if hasContainers || !runningKnown {
			t.cursor.Keep(name)
		} else {
			t.policy.Jobs.Delete(name)
		}
	}
	return t.policy
}

// updateMarks records which networks the named jobs mark as internal. It returns the jobs on the
// networks that may have gained or lost that status.
func (t *Tracker) updateMarks(w *world.World, names []string) (affected []string) {
	flipped := map[string]bool{}
	for _, name := range names {
		marks := markedBy(w.Index.Job(name))
		for _, network := range marks {
			if !t.isMarked(network) {
				flipped[network] = true
			}
			t.markers[network]++
		}
		for _, network := range t.marks[name] {
			t.markers[network]--
			if !t.isMarked(network) {
				flipped[network] = true
				delete(t.markers, network)
			}
		}

		if len(marks) > 0 {
			t.marks[name] = marks
		} else {
			delete(t.marks, name)
		}
	}
	if len(flipped) == 0 {
		return nil
	}

	for name, attachment := range t.policy.Jobs.All() {
		if slices.ContainsFunc(attachment.Networks, func(network string) bool { return flipped[network] }) {
			affected = append(affected, name)
		}
	}
	return affected
}

func (t *Tracker) isMarked(network string) bool { return t.markers[network] > 0 }

// attach updates the attachment of a job that exists.
func (t *Tracker) attach(w *world.World, job *record.Job) {
	name := job.Spec.Name
	attachment := attachmentOf(w.Index.Jobs, job, t.isMarked)
	if !t.policy.Jobs.Has(name) || !reflect.DeepEqual(attachment, t.policy.Jobs.Get(name)) {
		t.policy.Jobs.Set(name, attachment)
	}

	// The cursor links a sidecar only to its current network owner, and not to that of a stable version.
	if slices.ContainsFunc(activeSpecs(job), func(spec *api.Job) bool { return spec.NetworkOf() != "" }) {
		t.cursor.Keep(name)
	}
}
