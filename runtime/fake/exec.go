package fake

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// Exec writes the words of the command to stdout, followed by the client's input if e.Stdin is set. The command "wait" then runs until
// its container ends, and "false" exits with 1. The main program of an attended task writes nothing, and takes the RunFor of its
// container. A detached command does nothing, and a signal is only noted in the history.
func (d *Driver) Exec(ctx context.Context, id string, e api.Exec, c api.ExecClient) (api.ExecEnd, error) {
	d.mu.Lock()
	box := d.containers[id]
	runs := box != nil && box.State == runtime.Running
	d.mu.Unlock()
	if !runs {
		return api.ExecEnd{}, fmt.Errorf("exec in %.80q: %w", id, runtime.ErrNotFound)
	}
	if e.Signal != "" {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.note(Signaled, box)
		return api.ExecEnd{}, nil
	}
	if e.Archive != nil {
		return api.ExecEnd{}, d.archive(box, e.Archive.Action, c)
	}
	if e.Detach {
		return api.ExecEnd{}, nil
	}
	if e.Main {
		killed, err := box.wait(ctx, box.behaviour.RunFor)
		if killed {
			return api.ExecEnd{ExitCode: 128 + 9}, nil
		}
		return api.ExecEnd{ExitCode: box.behaviour.ExitCode}, err
	}
	if _, err := fmt.Fprintln(c.Stdout, strings.Join(e.Command, " ")); err != nil {
		return api.ExecEnd{}, err
	}
	if e.Stdin {
		if _, err := io.Copy(c.Stdout, c.Stdin); err != nil {
			return api.ExecEnd{}, err
		}
	}
	if e.Command[0] == "false" {
		return api.ExecEnd{ExitCode: 1}, nil
	}
	if e.Command[0] != "wait" {
		return api.ExecEnd{}, ctx.Err()
	}
	select {
	case <-box.ended:
		return api.ExecEnd{ExitCode: 128 + 9}, nil
	case <-ctx.Done():
		return api.ExecEnd{}, ctx.Err()
	}
}

// archive keeps what is put into a container, and returns it to a get, whatever the path. Each path is a directory.
func (d *Driver) archive(box *container, action api.ArchiveAction, c api.ExecClient) (err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch action {
	case api.ArchivePut:
		box.archive, err = io.ReadAll(c.Stdin)
	case api.ArchiveGet:
		_, err = c.Stdout.Write(box.archive)
	default:
		err = json.NewEncoder(c.Stdout).Encode(api.FileStat{Exists: true, IsDir: true})
	}
	return err
}
