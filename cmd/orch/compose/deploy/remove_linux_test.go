package deploy_test

import (
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
)

func TestRepeatedDownFailsUntilItIsStored(t *testing.T) {
	for i, tt := range []struct {
		nodes        int
		before, line string
	}{
		{1, "jobs", "compose down"},
		{3, "jobs", "compose -p shop down"},
		{1, "jobs", "compose down web"},
		{1, "jobs", "compose rm -s"},
		{1, "compose down", "compose down -v"},
	} {
		t.Run(fmt.Sprint(i, " ", tt.line), func(t *testing.T) {
			withHookCluster(t, tt.nodes, func(t *testing.T, h *hookCluster) {
				var isFull atomic.Bool
				defer isFull.Store(false)
				h.Reconfigure(func(_ *peertest.Node, cfg *peer.Config) {
					cfg.BeforeWrite = func() error {
						if isFull.Load() {
							return syscall.ENOSPC
						}
						return nil
					}
				})
				h.dial = h.Nodes[0].Agent.ServeAPI()
				h.file("services: {web: {image: 'app:1'}, db: {image: 'db:1', secrets: [key]}}\nsecrets: {key: {file: key}}")
				writeIn(t, h.project, "key", "text")
				h.want("compose up -d", exit.Done)
				h.want(tt.before, exit.Done)

				isFull.Store(true)
				for range 2 {
					h.want(tt.line, exit.Error, "only in memory")
					h.Pass(time.Minute)
				}
				h.want("compose -p other down", exit.Done, "Nothing to remove")

				isFull.Store(false)
				h.Pass(time.Minute)
				h.want(tt.line, exit.Done)
			})
		})
	}
}
