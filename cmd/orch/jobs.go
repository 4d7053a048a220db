package main

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

func newJobsCommand(env *Env) *cobra.Command {
	return printsList(env, &cobra.Command{
		Use:     "jobs",
		Aliases: []string{"ls"},
		Short:   "List jobs and their status",
		Example: `  orch jobs
  orch jobs -q -f status=degraded
  orch jobs --format '{{.Name}} {{.Status.Running}}/{{.Status.Wanted}}'`,
	}, "/v1/jobs", jobPrinter(env), keepJob, filterKey{"type", words(api.ServiceJob, api.BatchJob, api.GlobalJob)},
		filterKey{"status", words(api.JobPending, api.JobRunning, api.JobDegraded, api.JobUpdating, api.JobComplete, api.JobFailed, api.JobStopped, api.JobRemoving, api.JobScheduled)},
		filterKey{"project", nil}, filterKey{"label", nil})
}

// newJobCommand is for users who look for "orch job ls", as there is "orch node ls".
func newJobCommand(env *Env) *cobra.Command {
	list := newJobsCommand(env)
	list.Use, list.Aliases = "ls", []string{"list"}
	cmd := &cobra.Command{
		Use:    "job",
		Short:  "List jobs (orch jobs)",
		Hidden: true,
	}
	return family(cmd, list)
}

func keepJob(job api.Job, filters map[string][]string) bool {
	state := ""
	if job.Status != nil {
		state = string(job.Status.State)
	}
	return matches(filters["type"], string(job.Type)) && matches(filters["status"], state) &&
		matches(filters["project"], job.Labels[api.LabelProject]) && hasLabels(job.Labels, filters["label"])
}

func jobPrinter(env *Env) output.Printer[api.Job] {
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
			{Head: "TYPE", Key: "type", Cell: func(j api.Job) string { return string(j.Type) }},
			{Head: "IMAGE", Key: "image", Cell: programText},
			{Head: "RUNNING", Cell: runningText},
			{Key: "running", Cell: status(func(s *api.Status) string { return strconv.Itoa(s.Running) })},
			{Key: "wanted", Cell: status(func(s *api.Status) string { return strconv.Itoa(s.Wanted) })},
			{Head: "GEN", Key: "generation", Cell: func(j api.Job) string { return strconv.FormatUint(j.Generation, 10) }},
			{Head: "UPDATED", Key: "updated_at", Age: true, Cell: func(j api.Job) string { return output.Ago(env.Now(), j.UpdatedAt) },
				Value: func(j api.Job) string { return output.Timestamp(j.UpdatedAt) }},
			{Head: "STATUS", State: true, Cell: func(j api.Job) string { return statusText(j) + scheduledText(env.Now(), j) }},
			{Key: "state", Cell: status(func(s *api.Status) string { return string(s.State) })},
			{Key: "reason", Cell: status(func(s *api.Status) string { return s.Reason })},
			{Key: "schedule", Cell: scheduleText},
			{Key: "next_run", Cell: func(j api.Job) string { return output.Timestamp(nextRun(j)) }},
			{Head: "DRIVER", Key: "driver", Wide: true, Cell: func(j api.Job) string { return j.Driver }},
			{Head: "CPUS", Key: "cpus", Wide: true, Cell: func(j api.Job) string { return j.Resources.CPUs.String() }},
			{Head: "MEMORY", Key: "memory", Wide: true, Cell: func(j api.Job) string { return j.Resources.Memory.String() },
				Value: func(j api.Job) string { return inBytes(j.Resources.Memory) }},
			{Head: "PORTS", Key: "ports", Wide: true, Cell: func(j api.Job) string { return cmp.Or(portsText(j.Ports), "-") }},
			{Head: "COORDINATOR", Key: "coordinator", Wide: true, Cell: func(j api.Job) string { return cmp.Or(j.Coordinator.Short(), "-") },
				Value: func(j api.Job) string { return string(j.Coordinator) }},
			{Head: "LABELS", Key: "labels", Wide: true, Cell: func(j api.Job) string { return cmp.Or(labelsText(j.Labels), "-") }},
		},
	}
}

// inBytes is an amount of memory for programs.
func inBytes(b api.Bytes) string { return strconv.FormatInt(int64(b), 10) }

// labelsText is "a=1,b=2".
func labelsText(labels map[string]string) string {
	var parts []string
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		parts = append(parts, key+"="+labels[key])
	}
	return strings.Join(parts, ",")
}

// programText is the image or, for a process, the name of its program.
func programText(job api.Job) string {
	if job.Image == "" && len(job.Command) > 0 {
		return path.Base(job.Command[0])
	}
	return job.Image
}

// runningText is "2/3". It counts the tasks of a complete batch job as running.
func runningText(job api.Job) string {
	s := job.Status
	switch {
	case s == nil:
		return "-"
	case s.State == api.JobComplete:
		return fmt.Sprintf("%d/%d", s.Wanted, s.Wanted)
	}
	return fmt.Sprintf("%d/%d", s.Running, s.Wanted)
}

// statusText is the state of a job. If something is wrong, it adds the reason and the
// command that tells more.
func statusText(job api.Job) string {
	s := job.Status
	if s == nil {
		return "-"
	}
	text := string(s.State)
	switch s.State {
	case api.JobRunning, api.JobComplete, api.JobStopped, api.JobRemoving, api.JobScheduled:
		return text
	}
	if s.Reason != "" {
		text += ": " + s.Reason
	}
	return text + " (orch explain " + job.Name + ")"
}
