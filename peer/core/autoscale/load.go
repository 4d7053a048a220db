package autoscale

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A Reading is the CPU time that a container has used since it started. It has no time of day, so
// that the clocks of the nodes need not agree.
type Reading struct {
	Container string        `json:"container"`
	Age       time.Duration `json:"age"`
	CPU       time.Duration `json:"cpu"`

	// These fields cover only the connections that orch forwards.
	HasClients bool `json:"clients,omitempty"` // the container has connections, or has just had some
	HasBacklog bool `json:"backlog,omitempty"` // several of them are waiting for a response
}

// A Source identifies a container in the cluster.
type Source struct {
	Node      api.NodeID
	Container string
}

// Readings has the responses of one round.
type Readings map[Source]Reading

// Add adds the response of a node.
func (r Readings) Add(node api.NodeID, response []Reading) {
	for _, reading := range response {
		r[Source{node, reading.Container}] = reading
	}
}

// A Load is the CPU use of a job's tasks in one round.
type Load struct {
	At      time.Time
	AtLeast api.CPUs // the use of the measured tasks
	AtMost  api.CPUs // the use of the measured and the ignored tasks

	Busiest    int // the slot of the measured task with the highest use
	BusiestUse api.CPUs

	Measured int
	Ignored  int // tasks that are warming up or unhealthy
	Missing  int // tasks whose use is unknown
}

// isComplete reports whether AtMost is known. Without a running task, nothing shows the demand.
func (l Load) isComplete() bool { return l.Missing == 0 && l.Measured+l.Ignored > 0 }

// count adds a task whose use comes from its work.
func (l *Load) count(slot int, use api.CPUs) {
	l.Measured++
	l.AtLeast += use
	if use > l.BusiestUse {
		l.Busiest = slot
		l.BusiestUse = use
	}
}

// An instance is a container of a job that is running, as far as the table says.
type instance struct {
	Source
	slot        int
	startPeriod time.Duration // of its health check
	listens     bool          // on a port that its job declares, if there is any
	healthy     bool
	hasFailed   bool // it has turned unhealthy, or follows a task that has failed
	recovers    bool // it replaces a task on a node that was lost

	isCheckedWorker bool
}

// instancesOf lists the containers of the job's wanted slots, including old instances.
func instancesOf(w *world.World, job *record.Job) []instance {
	var all []instance
	for slot := range w.DesiredSlots(job) {
		key := job.Slot(slot)
		if old := w.RunningOldInstance(job, key); old != nil {
			spec := cmp.Or(job.SpecWithHash(old.Hash), &job.Spec)
			all = append(all, instance{
				Source:      Source{old.Node, old.ContainerID},
				slot:        slot,
				startPeriod: time.Duration(spec.Healthcheck.StartPeriod),
				listens:     listensAsDeclared(spec, old.OpenPorts),
				healthy:     true,
			})
		}

		task := w.AssignmentOf(key)
		if task == nil || task.State != api.Running || w.Condition(job, key) == world.Unserved {
			continue
		}
		spec := job.SpecOfTask(task)
		all = append(all, instance{
			Source:      Source{task.Owner(), task.ContainerID},
			slot:        slot,
			startPeriod: time.Duration(spec.Healthcheck.StartPeriod),
			listens:     task.OffNetwork || listensAsDeclared(spec, task.OpenPorts),
			healthy:     task.WhyUnhealthy() == nil,
			hasFailed:   hasFailed(task),
			recovers:    task.AuctionKind.PresumesOwnerLost(),

			isCheckedWorker: isCheckedWorker(spec, task),
		})
	}
	return all
}

// A meter has what a node remembers of a job's containers and slots from one round to the next.
type meter struct {
	samples map[Source]sample
	slots   map[int]*slotHistory
}

func newMeter() *meter { return &meter{samples: map[Source]sample{}} }

// A sample is the last reading of a container, and what follows from the readings before it.
type sample struct {
	Reading
	receivedAt time.Time
	use        api.CPUs // the mean since the previous reading

	awaitsPort bool          // the container has not listened yet
	listenedAt time.Duration // its age when it began to listen; 0 if it did so at its first reading
	wasIdle    bool          // it has been healthy and below its target after the usual warm-up
}

// measure returns the job's load, and remembers the readings for the next round.
func (m *meter) measure(w *world.World, job *record.Job, readings Readings) Load {
	maps.DeleteFunc(m.samples, func(_ Source, last sample) bool { return w.Now.Sub(last.receivedAt).Abs() > maxGap })
	m.followSlots(w, job)

	load := Load{At: w.Now}
	overloads := m.overloadsOfFailedTasks(w, job)
	var recovering []instance
	for _, task := range instancesOf(w, job) {
		current, known := m.sampleOf(task, readings, job.Spec.Autoscale.CPU, w.Now)
		past := m.slots[task.slot]
		if known && showsDemand(task, current) {
			past.noteDemand(job, task, current)
			delete(overloads, task.slot)
		}

		load.AtMost += current.use
		switch {
		case !known:
			load.Missing++
		case overloads[task.slot] > 0: // counted below
		case isAtWork(task, current, past):
			load.count(task.slot, current.use)
		case task.healthy && task.recovers && !current.awaitsPort, resumesWork(task, current, past):
			recovering = append(recovering, task)
		default:
			load.Ignored++
		}
	}

	for _, slot := range slices.Sorted(maps.Keys(overloads)) {
		load.count(slot, overloads[slot])
	}
	if load.Measured == 0 {
		load.Ignored += len(recovering)
		return load
	}

	// The successor of a failed task gets its share of the work at once, which would hide that share
	// during the warm-up. The limit keeps its start from looking like more work.
	limit := min(load.AtLeast/api.CPUs(load.Measured), job.Spec.Autoscale.CPU)
	for _, task := range recovering {
		load.count(task.slot, min(m.samples[task.Source].use, limit))
	}
	load.AtMost = max(load.AtMost, load.AtLeast)
	return load
}

// sampleOf stores and returns the new sample of a container, and reports whether its use is known.
func (m *meter) sampleOf(task instance, readings Readings, target api.CPUs, now time.Time) (current sample, known bool) {
	reading, responded := readings[task.Source]
	if !responded {
		return sample{}, false
	}
	current = sample{Reading: reading, receivedAt: now, awaitsPort: !task.listens}

	// The counters begin again when a container restarts.
	last, hasLast := m.samples[task.Source]
	isSameRun := hasLast && reading.Age > last.Age && reading.CPU >= last.CPU
	if isSameRun {
		current.use = cores(reading.CPU-last.CPU, reading.Age-last.Age)
		current.awaitsPort = last.awaitsPort && !task.listens
		current.listenedAt = last.listenedAt
		if last.awaitsPort && task.listens {
			current.listenedAt = reading.Age
		}

		isIdle := task.healthy && reading.Age >= warmUp && current.use < target
		current.wasIdle = last.wasIdle || isIdle
	} else if reading.Age < warmUp {
		current.use = cores(reading.CPU, max(reading.Age, Interval))
	}

	m.samples[task.Source] = current
	return current, isSameRun || reading.Age < warmUp
}

func cores(used, during time.Duration) api.CPUs {
	return api.CPUs(math.Round(float64(api.Core) * float64(used) / float64(during)))
}
