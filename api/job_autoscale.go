package api

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Autoscale adjusts the number of a service's tasks to their CPU use. Job.Replicas is the minimum.
// The zero value turns autoscaling off. Otherwise, both fields are required.
type Autoscale struct {
	Max int  `json:"max"` // the maximum number of tasks
	CPU CPUs `json:"cpu"` // the target for the average CPU use of a task, in cores
}

// IsZero reports whether autoscaling is off.
func (a Autoscale) IsZero() bool { return a == Autoscale{} }

// String returns a in the syntax of [Autoscale.With], such as "max=8,cpu=0.5" or "off".
func (a Autoscale) String() string {
	if a.IsZero() {
		return "off"
	}
	return fmt.Sprintf("max=%d,cpu=%s", a.Max, a.CPU)
}

// With returns a with the settings in text applied, such as "max=8,cpu=0.5". A setting that text
// omits keeps its value, and must have one. The texts "", "off" and "none" turn autoscaling off.
func (a Autoscale) With(text string) (Autoscale, error) {
	const example = "(example: max=8,cpu=0.5)"
	if text == "" || text == "off" || text == "none" {
		return Autoscale{}, nil
	}

	var seen []string
	for setting := range strings.SplitSeq(text, ",") {
		key, value, _ := strings.Cut(setting, "=")
		key = strings.TrimSpace(key)
		value = strings.TrimSpace(value)
		if slices.Contains(seen, key) {
			return a, fmt.Errorf("%s is set twice", key)
		}
		seen = append(seen, key)

		var err error
		switch key {
		case "max":
			a.Max, err = strconv.Atoi(value)
			if err != nil || a.Max < 1 {
				return a, fmt.Errorf("max must be a number of tasks from 1 to %d, not %.40q", MaxReplicas, value)
			}
		case "cpu":
			a.CPU, err = ParseCPUs(value)
			if err != nil || a.CPU == 0 {
				return a, fmt.Errorf("cpu must be a number of cores per task, in steps of 0.001 and above 0, not %.40q %s", value, example)
			}
		case "min":
			return a, fmt.Errorf("there is no min: the number of replicas is the minimum %s", example)
		default:
			return a, fmt.Errorf("unknown setting %.40q: expected max and cpu %s", key, example)
		}
	}

	if a.Max == 0 || a.CPU == 0 {
		return a, fmt.Errorf("both max and cpu are required to turn autoscaling on %s", example)
	}
	return a, nil
}

// WantedTasks returns how many tasks a replicated job has while it runs. That is Replicas, unless
// the job's Status shows that autoscaling has added tasks.
func (j Job) WantedTasks() int {
	if j.Autoscale.IsZero() || j.Status == nil {
		return j.Replicas
	}
	return max(j.Replicas, j.Status.Wanted)
}

// MaxTasks returns how many tasks a replicated job can have without being changed.
func (j Job) MaxTasks() int {
	if j.Replicas == 0 {
		return 0
	}
	return max(j.Replicas, j.Autoscale.Max)
}

// Autoscaling explains the number of tasks of an autoscaled job.
type Autoscaling struct {
	// NodeName is the node that made the decision. It is omitted if none has responded, and all
	// numbers are then 0.
	NodeName string `json:"node_name,omitempty"`
	CPU      CPUs   `json:"cpu"`      // the total use of the measured tasks
	Measured int    `json:"measured"` // the number of tasks whose use counts
	Ignored  int    `json:"ignored"`  // the number of tasks that are left out because they are new or unhealthy
	Missing  int    `json:"missing"`  // the number of running tasks whose use is unknown
	Needed   int    `json:"needed"`   // CPU divided by the target and rounded up, regardless of the bounds
	PeakCPU  CPUs   `json:"peak_cpu"` // the highest total use of the last five minutes, including ignored tasks
	Reason   string `json:"reason"`   // why the number of tasks changes or stays

	LastChange string     `json:"last_change,omitempty"` // the last change of the number, and its cause
	ChangedAt  *time.Time `json:"changed_at,omitempty"`  // the time of that change
}

func (j Job) validateAutoscale(bad *fieldErrors) {
	a := j.Autoscale
	if a.IsZero() {
		return
	}

	localData := slices.Concat(j.Data(), j.BindingVolumes(0), j.CopiesRead(0))
	switch {
	case j.Type == BatchJob:
		bad.add("autoscale", "cannot be set for a batch job, whose tasks run to completion")
	case j.Type == GlobalJob:
		bad.add("autoscale", "cannot be set for a global job, which has one task on each node")
	case j.OnlyRoutes():
		bad.add("autoscale", "cannot be set for a job that has only domains, and no image")
	case j.NetworkOf() != "":
		bad.add("autoscale", "cannot be set for a sidecar: each task needs the network of a task of job %s", j.NetworkOf())
	case len(localData) > 0:
		bad.add("autoscale", "cannot be set for a job with local data: %.80s ties its tasks to a node. "+
			"If the data is disposable, declare its mount as scratch", localData[0])
	}

	if a.Max < 1 || a.Max > MaxReplicas {
		bad.add("autoscale/max", "must be from 1 to %d", MaxReplicas)
	} else if a.Max < j.Replicas {
		bad.add("autoscale/max", "%d is below the minimum of %d replicas: raise the maximum, or use fewer replicas", a.Max, j.Replicas)
	}

	checkRange(bad, "autoscale/cpu", a.CPU, 1, 1_000_000*Core)
	if j.Limits.CPUs > 0 && a.CPU >= j.Limits.CPUs {
		bad.add("autoscale/cpu", "%s must be below the CPU limit of %s, or no task could ever exceed the target", a.CPU, j.Limits.CPUs)
	}
}
