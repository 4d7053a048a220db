package progress

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

const (
	maxShown = 30 // tasks that are named one by one
	perLine  = 3  // of them on a line of a terminal
)

// How long a job that has only one line says nothing while it is waited for, where lines cannot be drawn over.
const (
	quietFor   = time.Minute
	quietAmiss = 5 * time.Second // until its first line, if a task has failed or nobody knows how it stands
)

// print prints a line with its time, unless there is a picture instead, or the job has only one line.
func (j *Job) print(format string, args ...any) {
	if !j.Redraw && !j.Short {
		j.log(format, args...)
	}
}

// NotWatched shows the line of a Short job for which nobody waits.
func (j *Job) NotWatched() {
	if line := j.Name + "  " + cmp.Or(j.stored, "unchanged"); j.Redraw {
		j.draw([]string{line})
	} else {
		j.log("%s", line)
	}
}

// remind prints the line of a Short job before the wait is over, if that takes long.
func (j *Job) remind(s Status) {
	quiet := quietFor
	if !j.reminded && slices.ContainsFunc(s.Tasks, func(t api.Task) bool { return hasFailed(t) || t.Unknown != "" || t.State == api.Lost }) {
		quiet = quietAmiss
	}
	if now := j.Now(); since(&j.quietSince, now) >= quiet {
		j.quietSince, j.reminded = now, true
		j.log("%s", j.renderShort(s)[0])
	}
}

// update shows what has changed.
func (j *Job) update(ctx context.Context, s Status) {
	j.notePlacement(ctx, s)
	if j.Redraw {
		lines := j.render(s)
		if j.Short {
			lines = j.renderShort(s)
		}
		j.draw(lines)
		return
	}
	if j.Short {
		j.remind(s)
		return
	}
	if j.states == nil {
		j.states = map[string]string{}
	}
	if tasks := slices.Concat(s.Tasks, s.Leaving); len(tasks) <= maxShown {
		for _, t := range tasks {
			if text := taskText(t); j.states[t.ID] != text {
				j.states[t.ID] = text
				j.print("%s %s", t.ID, text)
			}
		}
	}
	if total := s.summary(); total != j.total {
		j.total = total
		j.print("%s %s", j.Name, total)
	}
}

// headline is a line for the whole job.
func (j *Job) headline(s Status, parts ...string) string {
	parts = slices.Concat([]string{j.Name, output.Count(len(s.Tasks)+len(s.Leaving), "task"), j.stored}, parts, []string{s.summary()})
	return output.Clean(strings.Join(slices.DeleteFunc(parts, func(p string) bool { return p == "" }), "  "))
}

// render draws s as lines for a terminal. If there are too many tasks to show, those
// that are not as asked come first.
func (j *Job) render(s Status) []string {
	placement := j.placement
	if len(placement) >= 80 {
		placement = ""
	}
	tasks := slices.Concat(s.Tasks, s.Leaving)
	more := len(tasks) - maxShown
	if more > 0 {
		open := slices.DeleteFunc(slices.Clone(tasks), s.isDone)
		done := slices.DeleteFunc(tasks, func(t api.Task) bool { return !s.isDone(t) })
		tasks = slices.Concat(open, done)[:maxShown]
	}
	t := &output.Table{MaxCell: 36}
	for some := range slices.Chunk(tasks, perLine) {
		var row []string
		for _, task := range some {
			row = append(row, "  "+task.ID+"  "+taskText(task))
		}
		t.Add(row...)
	}
	lines := append([]string{j.headline(s, placement)}, t.Lines()...)
	if more > 0 {
		lines = append(lines, fmt.Sprintf("  … and %d more", more))
	}
	return lines
}

// renderShort draws s as one line, with the first task that is not as asked.
func (j *Job) renderShort(s Status) []string {
	line := j.headline(s)
	for _, t := range s.Tasks {
		if !s.isDone(t) {
			return []string{line + "  " + output.Clean(t.ID+" "+taskText(t))}
		}
	}
	return []string{line}
}

// draw replaces the picture on the terminal.
func (j *Job) draw(lines []string) {
	if j.Screen == nil {
		j.Screen = NewScreen(j.Stderr, j.Name)
	}
	j.Screen.Show(j.Name, lines)
}

// clear removes the picture from the terminal.
func (j *Job) clear() {
	if j.Screen != nil {
		j.Screen.Show(j.Name, nil)
	}
}

// end says how a wait ended that did not get what it waited for: the summary, the reasons, the last lines of a
// task that failed, and what happens next. It writes once, so that the lines of other jobs do not come in between.
func (j *Job) end(s Status, next string, args ...any) {
	j.clear()
	var b strings.Builder
	fmt.Fprintln(&b, j.headline(s))
	for _, why := range s.reasons() {
		fmt.Fprintln(&b, " ", output.Clean(why))
	}
	fmt.Fprintln(j.Stderr, b.String()+j.lastLines+output.Clean(fmt.Sprintf(next, args...)))
}
