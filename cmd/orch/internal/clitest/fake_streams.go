package clitest

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// PushImage has one node get the image app:1, and another one fail unless only n2 is asked.
func (f *Fake) PushImage(_ context.Context, p api.ImagePush, each func(api.ImageCopy) error) error {
	if p.Image != "app:1" {
		return api.Errorf(api.ImageNotFound, "node n1 has no image %s", p.Image)
	}
	all := []api.ImageCopy{
		{Node: "b", NodeName: "n2", Progress: "10% of 104MiB from n1"}, {Node: "b", NodeName: "n2", Progress: "11% of 104MiB from n1"},
		{Node: "b", NodeName: "n2", Done: true},
	}
	if len(p.Nodes) == 0 {
		all = append(all, api.ImageCopy{Node: "c", NodeName: "n3", Error: "its disk is full"})
	}
	for _, c := range all {
		if err := each(c); err != nil {
			return err
		}
	}
	return nil
}

// Exec ends with the last word of the command as its exit code. It does not find the program nosuch.
func (f *Fake) Exec(_ context.Context, name string, e api.Exec, c api.ExecClient) (api.ExecEnd, error) {
	if f.Err != nil {
		return api.ExecEnd{}, f.Err
	}
	if e.Main {
		f.did("attend %s, stdin %v, terminal %v", name, e.Stdin, e.TTY)
		fmt.Fprint(c.Stdout, "out")
		return api.ExecEnd{ExitCode: 3}, nil
	}
	f.did("%s %q %v", name, e.Command, e.Env)
	if e.Command[0] == "nosuch" {
		return api.ExecEnd{ExitCode: api.ExitNoCommand, Reason: "cannot run it"}, nil
	}
	fmt.Fprint(c.Stdout, "out")
	fmt.Fprint(c.Stderr, "err")
	code, err := strconv.Atoi(e.Command[len(e.Command)-1])
	return api.ExecEnd{ExitCode: code}, err
}

func (f *Fake) Logs(ctx context.Context, names []string, o api.LogOptions, each func(api.LogLine) error) error {
	if f.OnLogs == nil {
		return nil
	}
	return f.OnLogs(ctx, names, o, each)
}

func (f *Fake) Events(_ context.Context, filter api.EventFilter, each func(api.Event) error) error {
	if slices.Equal(filter.Types, progress.FeedTypes) {
		return nil // the waits then poll, and the scripts of the tests count polls
	}

	f.did("events %+v", filter)
	for _, e := range f.EventList {
		if err := each(e); err != nil {
			return err
		}
	}
	return f.Err
}
