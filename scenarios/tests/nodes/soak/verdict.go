package soak

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// An Account has the jobs and tasks that one node lists.
type Account struct {
	Node  string // the node's name
	ID    api.NodeID
	Jobs  []api.Job
	Tasks []api.Task // the tasks that their jobs want
}

// verdict returns everything that is wrong with a cluster that should have settled. It takes the accounts of all nodes, the instances
// in the process table, the names of the jobs, and a function that returns an error for a job that is not as it may be.
func verdict(accounts []Account, instances []Instance, names []string, judge func(string, *api.Job) error) []string {
	if len(accounts) == 0 {
		return []string{"no node answers"}
	}
	var wrong []string
	say := func(format string, args ...any) { wrong = append(wrong, fmt.Sprintf(format, args...)) }
	first := accounts[0]
	jobs := map[string]*api.Job{}
	for i := range first.Jobs {
		jobs[first.Jobs[i].Name] = &first.Jobs[i]
	}
	for _, name := range union(names, slices.Collect(maps.Keys(jobs))) {
		if err := judge(name, jobs[name]); err != nil {
			say("%v", err)
		}
	}
	for _, other := range accounts[1:] {
		wrong = append(wrong, differ(first, other)...)
	}
	runs := map[string]api.Task{}
	for _, t := range first.Tasks {
		if j := jobs[t.Job]; j != nil {
			if why := unlike(j, t); why != "" {
				say("%s: %s", t.Attempt, why)
			}
		}
		if t.State != api.Running {
			continue
		}
		runs[t.ID] = t
		if !slices.ContainsFunc(accounts, func(a Account) bool { return a.ID == t.Node }) {
			say("%s is said to run on %s, which is dead", t.Attempt, t.NodeName)
		}
	}
	for _, j := range first.Jobs {
		if got := count(first.Tasks, j.Name); got != slots(&j) {
			say("job %s wants %d tasks and has %d", j.Name, slots(&j), got)
		}
	}
	var seen []lab.Instance
	for _, c := range instances {
		seen = append(seen, c.Instance)
		if j := jobs[runs[c.Task].Job]; j != nil && c.Spec != j.Env[specVar] {
			say("%s runs specification %s, and its job has %s", c.Task, c.Spec, j.Env[specVar])
		}
	}
	return append(wrong, lab.Compare(runs, seen)...)
}

// slots returns how many tasks a job wants.
func slots(j *api.Job) int {
	if j.Status != nil && j.Status.State == api.JobStopped {
		return 0
	}
	return j.Replicas
}

func count(tasks []api.Task, job string) int {
	n := 0
	for _, t := range tasks {
		if t.Job == job && t.Desired != "stopped" {
			n++
		}
	}
	return n
}

// unlike says in what way a task is not as its job wants it, or "".
func unlike(j *api.Job, t api.Task) string {
	switch {
	case t.Desired == "stopped":
		return ""
	case j.Type == api.BatchJob && t.State == api.Complete:
		return ""
	case t.State != api.Running || j.Type == api.BatchJob:
		return fmt.Sprintf("it is %s (%s)", t.State, t.Reason)
	case t.TemplateHash != j.Template:
		return "it is of an earlier specification"
	}
	return ""
}

// differ returns the differences between two nodes' lists.
func differ(a, b Account) []string {
	var wrong []string
	jobs := func(of Account) map[string]string {
		all := map[string]string{}
		for _, j := range of.Jobs {
			all[j.Name] = j.ETag
		}
		return all
	}
	tasks := func(of Account) map[string]string {
		all := map[string]string{}
		for _, t := range of.Tasks {
			all[t.ID] = fmt.Sprintf("%s %s on %s", t.Attempt, t.State, t.NodeName)
		}
		return all
	}
	for what, of := range map[string]func(Account) map[string]string{"job": jobs, "task": tasks} {
		left, right := of(a), of(b)
		for _, name := range union(slices.Collect(maps.Keys(left)), slices.Collect(maps.Keys(right))) {
			if left[name] != right[name] {
				wrong = append(wrong, fmt.Sprintf("%s says of %s %s %q, %s says %q", a.Node, what, name, left[name], b.Node, right[name]))
			}
		}
	}
	slices.Sort(wrong)
	return wrong
}

// union returns the sorted elements of both, each once.
func union[T cmp.Ordered](a, b []T) []T {
	all := append(slices.Clone(a), b...)
	slices.Sort(all)
	return slices.Compact(all)
}
