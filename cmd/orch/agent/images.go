package agent

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/runtime/docker"
)

// tidyEvery is how often the agent removes pulled images that no job needs any more.
const tidyEvery = 5 * time.Minute

// leaveTimeout is how long a node that has left its cluster may take to remove images.
const leaveTimeout = 10 * time.Second

// tidyImages removes images that this node has pulled and that no job needs any more, until ctx
// ends.
func (a *agent) tidyImages(ctx context.Context, p *peer.Peer) {
	engine, ok := a.drivers["docker"].(*docker.Driver)
	if !ok || a.KeepImages == 0 {
		return
	}
	tick := time.NewTicker(tidyEvery)
	defer tick.Stop()
	told := "" // the last error in the log
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		var freed int64
		needed, err := p.Images()
		if err == nil {
			freed, err = engine.Tidy(ctx, needed, p.ReleasedImages(), a.KeepImages)
		}
		a.freed.Add(float64(freed))
		switch {
		case err == nil:
			told = ""
		case ctx.Err() == nil && err.Error() != told:
			told = err.Error()
			a.Log.WithError(err).Warn("failed to remove unused images")
		}
	}
}

// removeFiles removes the images that orch deploy has made of mounted directories. It is called when the node has left its cluster.
func (a *agent) removeFiles() {
	engine, ok := a.drivers["docker"].(*docker.Driver)
	if !ok {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	if err := engine.RemoveFiles(ctx); err != nil {
		a.Log.WithError(err).Warn("failed to remove the images named " + api.FilesImage + "…; remove them with docker image rm")
	}
}
