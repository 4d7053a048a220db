package autoscale

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

const (
	tolerance    = 0.1 // the share by which the use may differ from the target without a change
	highReadings = 2   // how many high readings in a row add tasks
	smallStep    = 4   // an increase adds at most this many tasks, or doubles their number

	// The load is uneven if, for unevenReadings in a row, one task uses overloadFactor times its target or is
	// saturated, while the others use less than idleShare of theirs.
	unevenReadings = 3
	overloadFactor = 1.5
	idleShare      = 0.25
)

// A Decision is the number of tasks that a job should have now.
type Decision struct {
	Tasks    int
	CPU      api.CPUs // the use that a change is based on
	Why      *reason.Reason
	Obstacle Obstacle
}

// An Obstacle keeps a job from getting the tasks that it may need. Nodes exchange the values.
type Obstacle string

// The obstacles. The zero value means that there is none.
const (
	AtMaximum  Obstacle = "maximum"
	Pending    Obstacle = "pending"
	Unmeasured Obstacle = "unmeasured"
	Uncounted  Obstacle = "uncounted" // the use is high only with the new and unhealthy tasks
	Uneven     Obstacle = "uneven"    // one task is overloaded while the others are idle
)

// Decide returns the decision of the node with the given turn. The history must not be empty.
func Decide(w *world.World, job *record.Job, h *History, turn int) Decision {
	decision := decideByTotal(w, job, h, turn)

	// A higher maximum would not help a job that does not use the tasks that it has.
	mayBeUneven := decision.Obstacle == AtMaximum || decision.Obstacle == "" && !isHigh(job, h.latest().AtLeast)
	if mayBeUneven && decision.Tasks == job.Replicas() && isUneven(job, h) {
		decision.Why = reason.New(reason.ScaleUneven, job.Slot(h.latest().Busiest), h.latest().BusiestUse)
		decision.Obstacle = Uneven
	}
	return decision
}

// decideByTotal decides as if the tasks shared the load evenly.
func decideByTotal(w *world.World, job *record.Job, h *History, turn int) Decision {
	load := h.latest()
	if isHigh(job, load.AtLeast) {
		return decideIncrease(w, job, h, turn)
	}

	tasks := job.Replicas()
	if load.Missing > 0 {
		return Decision{Tasks: tasks, Why: reason.New(reason.ScaleUnmeasured), Obstacle: Unmeasured}
	}
	if isHigh(job, load.AtMost) && tasks < job.Spec.Autoscale.Max {
		return Decision{Tasks: tasks, Why: reason.New(reason.ScaleWarmsUp), Obstacle: Uncounted}
	}
	if isHigh(job, load.AtMost) {
		return Decision{Tasks: tasks, Why: reason.New(reason.ScaleAtMaximum, job.Spec.Name), Obstacle: AtMaximum}
	}
	if why := whyNoDecrease(w, job, h, turn); why != nil {
		return Decision{Tasks: tasks, Why: why}
	}

	needed := job.WithinBounds(tasksFor(job, h.peak()))
	fewer := max(slotsWithWorkingTasks(w, job, needed), slotsHeldByUpdate(w, job))
	if fewer == tasks {
		return Decision{Tasks: tasks, Why: reason.New(reason.ScaleKeepsHealthy)}
	}
	return Decision{Tasks: fewer, CPU: h.peak(), Why: reason.New(reason.ScalingDown, fewer)}
}

// decideIncrease decides about a job whose latest load is high.
func decideIncrease(w *world.World, job *record.Job, h *History, turn int) Decision {
	tasks := job.Replicas()
	use := h.latest().AtLeast
	stepLimit := max(2*tasks, tasks+smallStep)
	more := job.WithinBounds(min(tasksFor(job, use), stepLimit))

	// A task that has crashed or lost its node does not show that more tasks would have to wait too.
	for slot := range w.DesiredSlots(job) {
		key := job.Slot(slot)
		task := w.AssignmentOf(key)
		if (task == nil || task.State == api.Stopped) && w.AwaitsNode(job, key) {
			return Decision{Tasks: tasks, Why: reason.New(reason.ScaleAwaitsNode, key), Obstacle: Pending}
		}
	}
	if more == tasks {
		return Decision{Tasks: tasks, Why: reason.New(reason.ScaleAtMaximum, job.Spec.Name), Obstacle: AtMaximum}
	}

	first := len(h.Loads) - highReadings - turn
	isNormal := func(load Load) bool { return !isHigh(job, load.AtLeast) }
	if first < 0 || slices.ContainsFunc(h.Loads[first:], isNormal) {
		return Decision{Tasks: tasks, Why: reason.New(reason.ScaleAwaitsReading)}
	}
	return Decision{Tasks: more, CPU: use, Why: reason.New(reason.ScalingUp, more)}
}

// whyNoDecrease returns why a job whose load is not high keeps all its tasks, or nil.
func whyNoDecrease(w *world.World, job *record.Job, h *History, turn int) *reason.Reason {
	load := h.latest()
	remaining := windowFor(turn) - w.Now.Sub(h.Since)
	switch {
	case !load.isComplete():
		return reason.New(reason.ScaleNoTasks)
	case isLow(job, load.AtLeast) && !isLow(job, load.AtMost):
		return reason.New(reason.ScaleMayBeNeeded)
	case !isLow(job, load.AtMost):
		return reason.New(reason.ScaleFits)
	case job.Replicas() == job.Spec.Replicas:
		return reason.New(reason.ScaleAtMinimum)
	case !mayScaleDown(w):
		return reason.New(reason.ScaleInMinority)
	case slotsHeldByUpdate(w, job) == job.Replicas():
		return reason.New(reason.ScaleUpdating)
	case !isLow(job, h.peak()):
		return reason.New(reason.ScaleRecentPeak, h.peak())
	case remaining > 0:
		return reason.New(reason.ScaleAwaitsWindow, remaining.Round(time.Second))
	}
	return nil
}

// tasksFor returns how many tasks share the use without exceeding the job's target.
func tasksFor(job *record.Job, use api.CPUs) int {
	target := max(job.Spec.Autoscale.CPU, 1)
	return int((use + target - 1) / target)
}

// isHigh reports whether the use is too much for the job's current number of tasks.
func isHigh(job *record.Job, use api.CPUs) bool {
	return float64(use) > highUse(job)*float64(job.Replicas())
}

// highUse returns the use above which one task has too much work.
func highUse(job *record.Job) float64 {
	target := float64(job.Spec.Autoscale.CPU)
	threshold := target * (1 + tolerance)

	// Tasks with a CPU limit just above the target could never exceed the tolerance.
	if limit := float64(job.Spec.Limits.CPUs); limit > target {
		threshold = min(threshold, (target+limit)/2)
	}
	return threshold
}

// isUneven reports whether the same task has been overloaded in the last rounds, while the others were idle.
func isUneven(job *record.Job, h *History) bool {
	if len(h.Loads) < unevenReadings {
		return false
	}

	// A task is saturated near its CPU limit or, if it has one thread, near one core.
	target := job.Spec.Autoscale.CPU
	overload := overloadFactor * float64(target)
	for _, ceiling := range []api.CPUs{job.Spec.Limits.CPUs, api.Core} {
		if ceiling > target {
			overload = min(overload, max((1-tolerance)*float64(ceiling), highUse(job)))
		}
	}

	for _, load := range h.Loads[len(h.Loads)-unevenReadings:] {
		othersAreIdle := float64(load.AtLeast-load.BusiestUse) < idleShare*float64(target)*float64(load.Measured-1)
		if !othersAreIdle || load.Busiest != h.latest().Busiest || float64(load.BusiestUse) < overload {
			return false
		}
	}
	return true
}

// isLow reports whether fewer tasks than the job has now are enough for the use.
func isLow(job *record.Job, use api.CPUs) bool {
	threshold := float64(job.Spec.Autoscale.CPU) * (1 - tolerance)
	return float64(use) < threshold*float64(job.Replicas()) && tasksFor(job, use) < job.Replicas()
}

// slotsHeldByUpdate returns how many slots the job keeps until its update is over, or 0. The last
// slots may go if they are waiting for a node, because the update may in turn be waiting for them.
func slotsHeldByUpdate(w *world.World, job *record.Job) int {
	if !isUpdating(w, job) {
		return 0
	}

	slots := job.Replicas()
	for slots > 0 && w.AwaitsNode(job, job.Slot(slots-1)) {
		slots--
	}
	return slots
}

// isUpdating reports whether the job has canaries, or some of its tasks are being replaced.
func isUpdating(w *world.World, job *record.Job) bool {
	for slot := range w.DesiredSlots(job) {
		key := job.Slot(slot)
		task := w.AssignmentOf(key)
		isOutdated := task != nil && w.Condition(job, key) == world.Served && !task.IsUpToDate(job)
		if isOutdated || w.RunningOldInstance(job, key) != nil {
			return true
		}
	}
	return job.HasCanaries()
}

// slotsWithWorkingTasks returns how many slots the job must keep so that no needed task which works
// is stopped. A decrease removes the highest slots, and the lower ones may be down.
func slotsWithWorkingTasks(w *world.World, job *record.Job, needed int) int {
	slots := needed
	working := 0
	for slot := range w.DesiredSlots(job) {
		task := w.AssignmentOf(job.Slot(slot))
		if working < needed && task != nil && task.Good() && !task.Paused() && w.Node(task.Owner()).Up() {
			working++
			slots = max(slots, slot+1)
		}
	}
	return slots
}
