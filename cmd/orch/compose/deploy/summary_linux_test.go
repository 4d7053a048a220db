package deploy_test

import (
	"context"
	"net"
	"net/http"
	"os"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/gossip/transport/memnet"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// actAsDeployToken makes later commands use a token that allows no host mounts.
func (h *hookCluster) actAsDeployToken() (stop func()) {
	agent := h.Nodes[0].Agent
	handler := rest.NewServer(rest.Config{
		Service: agent.Peer, View: agent.View, Revision: agent.Revision, Log: &logrus.Logger{}, Token: "admin",
		Tokens: func(string) (api.Token, bool) {
			return api.Token{Name: "ci", Role: api.DeployRole, Projects: []string{"shop"}}, true
		},
	})
	server := handler.HTTP()
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set("Authorization", "Bearer "+api.TokenPrefix+"ci")
		handler.ServeHTTP(w, r)
	})

	local := memnet.New(0).Node("ci")
	l, err := local.Listen(7070)
	testkit.Must(h.T, err)
	go func() { _ = server.Serve(l) }() // it fails only when it is closed
	h.dial = func(ctx context.Context) (net.Conn, error) { return local.Dial(ctx, "tcp", l.Addr().String()) }
	return func() { _ = server.Close() }
}

func TestRefusedTokenLeavesTheReleaseRunning(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		const file = "services:\n  db: {image: \"db:1\", volumes: [\"%s:/data\"]}\nvolumes: {data: {}, old: {}}\n"
		h.file(file, "data")
		h.want("deploy", exit.Done)
		testkit.Must(t, h.Nodes[0].Volumes.WriteVolume("shop_old", map[string]string{"rows": "foreign"}))

		stop := h.actAsDeployToken()
		defer stop()
		h.file(file, "old")
		h.want("deploy", exit.Forbidden, "nothing was changed", "token ci does not allow host-mounts")
		h.Holds("the service runs", peertest.Running(1, "shop-db", h.Nodes...))
	})
}

func TestFailedServiceIsNotStillRunning(t *testing.T) {
	withHookCluster(t, 1, func(_ *testing.T, h *hookCluster) {
		const file = "services:\n  db: {image: \"db:%d\", volumes: [\"data:/data\"]}\nvolumes: {data: {}}\n"
		h.file(file, 1)
		h.want("deploy", exit.Done)

		h.Play(func(runtime.Spec) fake.Behaviour { return fake.Behaviour{StartErr: os.ErrPermission} })
		h.file(file, 2)
		h.want("deploy", exit.Failed, "release 1: db (failed)")
	})
}
