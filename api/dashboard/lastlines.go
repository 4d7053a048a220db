package dashboard

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// A failing task shows this much of its output. The logs have the rest.
const (
	maxLastLines = 12
	maxLineBytes = 1000
)

// colors matches the sequences with which programs color their output on a terminal.
var colors = regexp.MustCompile("\x1b\\[[0-9;?]*[ -/]*[@-~]")

// lastLines is the end of what an attempt at a task has written.
type lastLines struct {
	Attempt string
	Lines   []string
	Fault   string // why there are no lines, unless it has written none
}

// lastLines returns the end of the output of a failing task. If its latest attempt has none yet, that is the output of the one that
// failed before it. The result is nil if the viewer may not read the logs of the job.
func (p *Page) lastLines(ctx context.Context, job api.Job, t api.TaskStory) *lastLines {
	if !viewerOf(ctx).mayRead(job) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, extraWait)
	defer cancel()
	last := p.tail(ctx, t.Task.Attempt)
	if len(last.Lines) > 0 {
		return last
	}
	for _, a := range slices.Backward(t.History) {
		if a.Attempt != t.Task.Attempt && a.Ended == "failed" {
			if before := p.tail(ctx, a.Attempt); len(before.Lines) > 0 {
				return before
			}
			break
		}
	}
	return last
}

// tail reads the last lines of an attempt, as valid UTF-8 without colors. Long lines are cut.
func (p *Page) tail(ctx context.Context, attempt string) *lastLines {
	last := &lastLines{Attempt: attempt}
	continues := map[string]bool{} // by stream
	err := p.service.Logs(ctx, []string{attempt}, api.LogOptions{Tail: maxLastLines}, func(l api.LogLine) error {
		if l.Fault != nil {
			return l.Fault
		}
		if !continues[l.Stream] {
			text := colors.ReplaceAllString(l.Line, "")
			if len(text) > maxLineBytes || l.Partial {
				text = text[:min(len(text), maxLineBytes)] + "…"
			}
			last.Lines = append(last.Lines, strings.ToValidUTF8(strings.TrimSuffix(text, "\r"), "\uFFFD"))
		}
		continues[l.Stream] = l.Partial
		return nil
	})
	if err != nil && len(last.Lines) == 0 {
		last.Fault = period(readerOf(ctx).Message(attempt, err.Error()))
	}
	last.Lines = last.Lines[max(0, len(last.Lines)-maxLastLines):]
	return last
}
