package dashboard

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// A jobRow is a job as one viewer sees it.
type jobRow struct {
	api.Job
	Health    string // of its running tasks; empty if they have no checks
	Sick      bool
	Silent    int       // how many of its tasks are on silent nodes
	IsDown    bool      // no task runs, because of a failed node
	Alerts    alertList // those that concern it
	Links     portLinks
	Tag       image
	MayRead   bool // its logs and requests
	MayChange bool
	MayRun    bool // other specifications of it, and commands in its tasks
}

// newJobRow returns the row of a job that has these tasks and alerts.
func newJobRow(j api.Job, tasks []api.Task, nodes []api.Node, alerts alertList, who viewer) jobRow {
	row := jobRow{Job: j, Alerts: alerts, Links: jobPorts(j, tasks, nodes), MayRead: who.mayRead(j),
		MayChange: who.Has(j), MayRun: who.mayRun(j)}
	row.Health, row.Sick = health(tasks)

	runsNothing := !row.Idle() && j.Status.Running == 0 && j.Type != api.BatchJob
	for _, t := range tasks {
		node := nodeOf(t, nodes)
		if t.State.Live() && node.Silent {
			row.Silent++
		}
		isLost := t.State == api.Lost || t.State.Live() && node.Status == api.NodeFailed
		row.IsDown = row.IsDown || runsNothing && isLost
	}
	return row
}

// matches reports whether each of the lowercase words occurs in the job's name, project, image,
// type, state, anti-affinity group, domains or labels.
func (j jobRow) matches(words []string) bool {
	fields := []string{j.Name, j.Project(), program(j.Job), string(j.Type), j.Word(), j.Health, j.Apart}
	if j.Tag.Outdated() {
		fields = append(fields, "image outdated")
	}
	for _, d := range j.Domains {
		fields = append(fields, d.Name)
	}
	for key, value := range j.UserLabels() {
		fields = append(fields, key+"="+value)
	}

	text := strings.ToLower(strings.Join(fields, " "))
	return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) })
}

// UserLabels returns the labels of the job without those that orch sets for itself.
func (j jobRow) UserLabels() map[string]string {
	labels := maps.Clone(j.Labels)
	maps.DeleteFunc(labels, func(key, _ string) bool { return strings.HasPrefix(key, "orch.") })
	return labels
}

// Idle reports whether the job is stopped, or waits for its first run.
func (j jobRow) Idle() bool {
	return j.Status == nil || j.Status.State == api.JobStopped || j.Status.State == api.JobScheduled
}

// Stopped reports whether the job is stopped, so that no schedule starts it either.
func (j jobRow) Stopped() bool { return j.Status == nil || j.Status.State == api.JobStopped }

// Class returns the CSS class for the state of the job: "ok", "ok done", "busy", "wait", "bad" or "off". It is never "ok" while an
// alert concerns the job.
func (j jobRow) Class() string {
	switch {
	case j.Idle():
		return "off"
	case j.InProgress() && !j.Sick && len(j.Alerts.Rows) == 0:
		return "busy"
	case j.Status.State == api.JobDegraded, j.Status.State == api.JobFailed, j.Sick, j.IsDown, j.Alerts.has(api.AlertTaskCrashing):
		return "bad"
	case j.Status.State == api.JobUpdating:
		return "busy"
	case j.Status.State == api.JobPending, len(j.Alerts.Rows) > 0, j.Silent > 0:
		return "wait"
	case j.Status.State == api.JobComplete:
		return "ok done"
	}
	return "ok"
}

// Word returns the state of the job. A job whose tasks cannot start has the state that orch jobs prints, and is not called crashing.
func (j jobRow) Word() string {
	switch {
	case j.Status == nil:
		return ""
	case !j.Idle() && j.Status.Running > 0 && j.Alerts.has(api.AlertTaskCrashing):
		return j.state() + ", crashing" // between two crashes, the state alone would hide the problem
	case j.Silent > 0:
		return count(j.Silent, "task") + " silent"
	case j.IsDown, j.Status.State == api.JobDegraded && j.Status.Running == 0 && j.Type != api.BatchJob:
		return string(j.Status.State) + ", none running"
	case j.Status.State == api.JobUpdating && j.Update.Canary > 0:
		return "canary"
	}
	return j.state()
}

// state returns the word with which orch jobs begins the job's status.
func (j jobRow) state() string {
	if j.InProgress() {
		return "in progress"
	}
	return string(j.Status.State)
}

// health sums up the health of tasks.
func health(tasks []api.Task) (text string, sick bool) {
	counts := map[string]int{}
	for _, t := range tasks {
		if t.Health != "" && t.State == api.Running && t.Unknown == "" { // other tasks have only the result of their last check
			counts[t.Health]++
		}
	}
	switch {
	case len(counts) == 0:
		return "", false
	case counts["unhealthy"] > 0:
		return fmt.Sprintf("%d unhealthy", counts["unhealthy"]), true
	case counts["starting"] > 0:
		return fmt.Sprintf("%d starting", counts["starting"]), false
	}
	return "healthy", false
}

// A taskRow is a task, ready to be shown.
type taskRow struct {
	api.TaskStory
	// Class is the CSS class for its state. What needs no attention is "ok", "busy" gets better by itself, and "bad" does not run as
	// it should.
	Class, Word string
	Use         *taskUse // nil if it is not known
	Links       portLinks
	Colour      int       // of its job
	Origin      string    // see [replay.origin]
	FailoverAt  time.Time // see [failoverTime]
}

// noteSilence marks a task whose node is silent. Its record still says that all is well.
func (r *taskRow) noteSilence(nodes []api.Node) {
	if r.Task.State.Live() && nodeOf(r.Task, nodes).Silent {
		r.Class, r.Word = "wait", "silent"
	}
}

// taskRows returns the rows of tasks of any jobs.
func taskRows(tasks []api.Task, nodes []api.Node, alerts alertList) []taskRow {
	rows, of := make([]taskRow, 0, len(tasks)), alerts.byJob()
	for _, t := range tasks {
		row := newTaskRow(api.TaskStory{Task: t}, of[t.Job])
		row.noteSilence(nodes)
		rows = append(rows, row)
	}
	return rows
}

// taskClasses has the CSS class for each state of a task.
var taskClasses = map[api.TaskState]string{
	api.Running: "ok", api.Complete: "ok done", api.Accepted: "busy", api.Pulling: "busy", api.Starting: "busy", api.Stopping: "busy",
	api.Pending: "wait", api.Failed: "bad", api.Lost: "bad", api.Stopped: "off",
}

// newTaskRow returns the row of a task whose job has these alerts.
func newTaskRow(story api.TaskStory, alerts alertList) taskRow {
	t := story.Task
	row := taskRow{TaskStory: story, Class: taskClasses[t.State], Word: string(t.State)}
	switch {
	case t.Unknown != "":
		row.Class, row.Word = "wait", "unknown"
	case t.State.Live() && crashes(t, alerts):
		row.Class = "bad"
		if t.State == api.Running || t.StartedAt != nil { // a task that has never started has not crashed
			row.Word = "crashing"
		}
	case t.State == api.Running && t.Health == "unhealthy":
		row.Class, row.Word = "bad", t.Health
	case t.State == api.Running && t.Health == "starting":
		row.Class, row.Word = "busy", "health: starting"
	case t.State == api.Running && t.Health != "":
		row.Word = t.Health
	}
	return row
}

// crashes reports whether one of the alerts of its job says that t keeps crashing. An alert names only the first of several such
// tasks. The others have ended before, and still have a reason, which a task loses once it runs well.
func crashes(t api.Task, alerts alertList) bool {
	return slices.ContainsFunc(alerts.Rows, func(a alertRow) bool {
		return a.Kind == api.AlertTaskCrashing && (a.Task == t.ID || t.RecentRestarts+t.Failures > 0 && t.Reason != "")
	})
}

// Enterable reports whether a shell can run in the task.
func (r taskRow) Enterable() bool { return r.Task.Runs() && r.Task.Unknown == "" }

// failing reports whether the output of the task may say what is wrong with it.
func (r taskRow) failing() bool {
	t := r.Task
	broken := r.Class == "bad" && t.State != api.Lost
	retrying := (r.Class == "busy" || t.State == api.Pending) && t.RecentRestarts+t.Failures > 0
	return broken || retrying
}
