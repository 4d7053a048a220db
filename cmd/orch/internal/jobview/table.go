package jobview

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// Printer returns the printer for jobs, with the columns of orch jobs.
func Printer(env *console.Env) output.Printer[api.Job] {
	status := func(get func(*api.Status) string) func(api.Job) string {
		return func(j api.Job) string {
			if j.Status == nil {
				return "-"
			}
			return get(j.Status)
		}
	}
	return output.Printer[api.Job]{
		Name: func(j api.Job) string { return j.Name },
		Columns: []output.Column[api.Job]{
			{Head: "NAME", Key: "name", Cell: func(j api.Job) string { return j.Name }},
			{Head: "TYPE", Key: "type", Minor: 2, Cell: typeText, Value: func(j api.Job) string { return string(j.Type) }},
			{Head: "IMAGE", Key: "image", Minor: 1, Cell: ProgramText},
			{Head: "RUNNING", Cell: RunningText},
			{Key: "running", Cell: status(func(s *api.Status) string { return strconv.Itoa(s.Running) })},
			{Key: "wanted", Cell: status(func(s *api.Status) string { return strconv.Itoa(s.Wanted) })},
			{Head: "VERSION", Key: "generation", Minor: 4, Cell: func(j api.Job) string { return strconv.FormatUint(j.Generation, 10) }},
			{Head: "UPDATED", Key: "updated_at", Minor: 3, Age: true,
				Cell:  func(j api.Job) string { return output.Ago(env.Now(), j.UpdatedAt) },
				Value: func(j api.Job) string { return output.Timestamp(j.UpdatedAt) }},
			{Head: "STATUS", State: true, Cell: func(j api.Job) string { return StatusText(j) + boundsText(j) + scheduledText(env.Now(), j) }},
			{Key: "state", Cell: status(func(s *api.Status) string { return string(s.State) })},
			{Key: "reason", Cell: status(func(s *api.Status) string { return s.Reason })},
			{Key: "schedule", Cell: scheduleText},
			{Key: "next_run", Cell: func(j api.Job) string { return output.Timestamp(nextRun(j)) }},
			{Head: "DRIVER", Key: "driver", Wide: true, Cell: func(j api.Job) string { return j.Driver }},
			{Head: "CPUS", Key: "cpus", Wide: true, Cell: func(j api.Job) string { return j.Resources.CPUs.String() }},
			{Head: "MEMORY", Key: "memory", Wide: true, Cell: func(j api.Job) string { return j.Resources.Memory.String() },
				Value: func(j api.Job) string { return InBytes(j.Resources.Memory) }},
			{Head: "PORTS", Key: "ports", Wide: true, Cell: func(j api.Job) string { return cmp.Or(PortsCell(j.Ports), "-") },
				Value: func(j api.Job) string { return PortsText(j.Ports) }},
			{Head: "COORDINATOR", Key: "coordinator", Wide: true,
				Cell:  func(j api.Job) string { return cmp.Or(j.Coordinator.Short(), "-") },
				Value: func(j api.Job) string { return string(j.Coordinator) }},
			{Head: "LABELS", Key: "labels", Wide: true, Cell: func(j api.Job) string { return cmp.Or(LabelsText(j.Labels), "-") }},
		},
	}
}

// InBytes formats an amount of memory or disk space as a plain number of bytes, for CSV output.
func InBytes(b api.Bytes) string { return strconv.FormatInt(int64(b), 10) }

// LabelsText formats labels as "a=1,b=2", sorted by key.
func LabelsText(labels map[string]string) string {
	var parts []string
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		parts = append(parts, key+"="+labels[key])
	}
	return strings.Join(parts, ",")
}

// ProgramText returns what a job runs: its image or, for a plain process, the base name of its program.
func ProgramText(job api.Job) string {
	if job.Image == "" && len(job.Command) > 0 {
		return path.Base(job.Command[0])
	}
	return job.Image
}

// typeText returns the type of a job, or "one-shot" for a service that has done its work, as a migration in a Compose file has.
func typeText(job api.Job) string {
	if job.Type == api.ServiceJob && job.Status != nil && job.Status.State == api.JobComplete {
		return "one-shot"
	}
	return string(job.Type)
}

// RunningText returns the job's running and wanted tasks as "2/3", or "-" if it has no status. The tasks of a complete batch job
// count as running.
func RunningText(job api.Job) string {
	s := job.Status
	switch {
	case s == nil:
		return "-"
	case s.State == api.JobComplete && job.Type == api.BatchJob:
		return fmt.Sprintf("%d/%d", s.Wanted, s.Wanted)
	}
	return fmt.Sprintf("%d/%d", s.Running, s.Wanted)
}

// inProgress is the state of a batch job that is working through its tasks.
const inProgress = "in progress"

// StateWord returns the state of a job for people. It differs from the API's state where "degraded" would mislead.
func StateWord(job api.Job) string {
	s := job.Status
	switch {
	case s == nil:
		return "unknown"
	case job.InProgress():
		return inProgress
	case s.State == api.JobDegraded && s.Running == 0 && job.Type != api.BatchJob:
		return "unavailable"
	}
	return string(s.State)
}

// StatusText returns the state of a job. If the job is not as wanted, it adds the reason and the orch explain command that tells
// more.
func StatusText(job api.Job) string {
	s := job.Status
	if s == nil {
		return "-"
	}

	text := StateWord(job)
	if progress := s.Progress(); progress != "" {
		text += ", " + progress
	}

	isAsWanted := []api.JobState{api.JobRunning, api.JobComplete, api.JobStopped, api.JobRemoving, api.JobScheduled}
	if job.InProgress() || slices.Contains(isAsWanted, s.State) {
		return text
	}
	if s.Reason != "" {
		text += ": " + s.Reason
	}
	return text + " (orch explain " + job.Name + ")"
}

// PortsCell is [PortsText] for tables: an ingress port with an address has no "*:" before it. CSV keeps the prefix for scripts.
func PortsCell(ports []api.Port) string {
	return strings.Join(output.Texts(ports, func(p api.Port) string {
		text := PortsText([]api.Port{p})
		if p.HostIP != "" {
			return strings.TrimPrefix(text, "*:")
		}
		return text
	}), ", ")
}

// PortsText formats published ports as docker does: "80->80/tcp" or "127.0.0.1:80->80/tcp". An ingress port, which is open on every
// node, is "*:80->80/tcp", and the port of a plain process is "80/tcp".
func PortsText(ports []api.Port) string {
	var parts []string
	for _, p := range ports {
		s := p.HostPort()
		if p.Ingress() {
			s = "*:" + s
		}
		if p.Target != 0 {
			s += "->" + strconv.Itoa(p.Target)
		}
		parts = append(parts, s+"/"+p.Protocol)
	}
	return strings.Join(parts, ", ")
}
