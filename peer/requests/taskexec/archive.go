package taskexec

import (
	"context"
	"io"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/identity"
)

// An execFunc is the method Exec of a driver.
type execFunc func(ctx context.Context, container string, e api.Exec, c api.ExecClient) (api.ExecEnd, error)

// spooled returns run for an archive that is got or put, with a stay on this node's disk between the driver and the client. An engine
// locks a container while it copies, so a slow client would keep the node from watching, pausing or stopping the task.
func (x *Executor) spooled(run execFunc) execFunc {
	return func(ctx context.Context, container string, e api.Exec, c api.ExecClient) (api.ExecEnd, error) {
		file, err := identity.CreateSpool(x.state.Config.Dir.Path, "the archive")
		if err != nil {
			return api.ExecEnd{}, err
		}
		defer file.Close()
		fill := io.NewOffsetWriter(file, 0)
		if e.Archive.Action == api.ArchivePut {
			if _, err := io.Copy(fill, c.Stdin); err != nil {
				return api.ExecEnd{}, err
			}
			return run(ctx, container, e, api.ExecClient{Stdin: file, Stderr: c.Stderr})
		}
		end, err := run(ctx, container, e, api.ExecClient{Stdout: fill, Stderr: c.Stderr})
		if err == nil {
			_, err = io.Copy(c.Stdout, file)
		}
		return end, err
	}
}
