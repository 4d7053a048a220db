package deploy_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// The dashboard and other clients of the API do not wait for a step, so the node refuses them.
func TestAPIStartsNoServiceDuringPreStart(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		defer h.forbidTwoWriters()
		h.file(migratesData, "app:1", 0, "1s 0")
		h.want("deploy", exit.Done)
		h.interruptPreStart("app:2")

		agent := h.Nodes[0].Agent
		h.Refused(api.VolumeInUse)(agent.Restart(t.Context(), "shop-web", api.WriteOptions{}))
		h.Pass(30 * time.Second)
		h.Did(agent.Restart(t.Context(), "shop-web", api.WriteOptions{}))
		h.wantWeb(api.JobRunning, "app:1")
	})
}
