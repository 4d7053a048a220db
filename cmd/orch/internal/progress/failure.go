package progress

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// How much of the output of a failed task is printed.
const (
	lastLines = 20
	lineWidth = 400 // characters
)

// hasFailed reports whether the program of t has failed or is ill, also if its node starts it again.
func hasFailed(t api.Task) bool {
	return t.State == api.Failed || t.Health == "unhealthy" || pauses(t)
}

// pauses reports whether the program of t has ended, and its node starts it again after a pause.
func pauses(t api.Task) bool { return t.State == api.Starting && t.FinishedAt != nil }

// failedLately reports whether t has failed, or runs again after a failure. A task gives that as its reason until it has
// run well for a while.
func failedLately(t api.Task) bool {
	return hasFailed(t) || t.State == api.Running && t.Restarts+t.Failures > 0 && t.Reason != ""
}

// failures has the last attempt at each task that was seen to fail during a wait, by the id of the task.
type failures map[string]string

// note is called at each look. It leaves out what had failed before the change.
func (f failures) note(s Status) {
	for _, t := range s.Tasks {
		if hasFailed(t) && !s.isOld(t) && !s.failedBefore[t.Attempt] {
			f[t.ID] = t.Attempt
		}
	}
}

// open returns the failed attempt at the first task of s that is still not as asked, or "".
func (f failures) open(s Status) string {
	for _, t := range s.open() {
		if f[t.ID] != "" {
			return f[t.ID]
		}
	}
	return ""
}

// wentBack returns the attempt because of which the job of s has gone back to its earlier form, or "".
func (f failures) wentBack(s Status) string {
	id, _, _ := strings.Cut(s.Job.RolledBack.Reason, ": ")
	i := slices.IndexFunc(s.Tasks, func(t api.Task) bool { return t.ID == id })
	switch {
	case i >= 0 && s.Tasks[i].State == api.Failed:
		return s.Tasks[i].Attempt
	case f[id] != "" || i < 0 || s.Tasks[i].Epoch < 2:
		return f[id]
	}
	t := s.Tasks[i] // it has followed the failed attempt between two looks
	return api.TaskID{Job: t.Job, Index: t.Index, Epoch: t.Epoch - 1}.String()
}

// output returns the last lines that an attempt wrote, below a heading, as text for stderr. It returns "" if attempt
// is "", or if there are no lines to be had: the reason of the failure is said in any case.
func (w *Waiter) output(ctx context.Context, attempt string) string {
	if attempt == "" {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, pollLimit)
	defer cancel()
	var lines []string
	continues := map[string]bool{} // by stream: the next piece belongs to a line that is cut already
	_ = w.Service.Logs(ctx, []string{attempt}, api.LogOptions{Tail: lastLines}, func(l api.LogLine) error {
		if l.Fault == nil && !continues[l.Stream] {
			lines = append(lines, "  | "+output.Shorten(output.CleanLine(l.Line), lineWidth)+"\n")
		}
		continues[l.Stream] = l.Partial
		return nil
	})
	if len(lines) == 0 {
		return ""
	}
	return fmt.Sprintf("  The last lines of %s:\n%s", output.Clean(attempt), strings.Join(lines[max(0, len(lines)-lastLines):], ""))
}

// PrintFailure prints the last lines of a task of the job that has failed, if there is one and its node answers.
func (w *Waiter) PrintFailure(ctx context.Context, job string) {
	ctx, cancel := context.WithTimeout(ctx, pollLimit)
	defer cancel()
	tasks, _ := w.Service.Tasks(ctx, api.TaskFilter{Job: job}) // without an answer, only the lines are missing
	if i := slices.IndexFunc(tasks, hasFailed); i >= 0 {
		fmt.Fprint(w.Stderr, w.output(ctx, tasks[i].Attempt))
	}
}
