package addresses_test

import (
	"errors"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// withProxy gives the cluster the address, and a global job with a host port.
func (h home) withProxy() api.Job {
	proxy := peertest.Service("proxy", 1)
	proxy.Type = api.GlobalJob
	proxy.Ports = []api.Port{{Published: 18080}}
	h.Did(h.Nodes[0].Agent.Submit(h.T.Context(), proxy, api.WriteOptions{}))
	h.Within(time.Minute, "the proxy runs", peertest.Running(len(h.Nodes), "proxy", h.Nodes...))
	h.Did(h.add(ip.String()))
	return proxy
}

var errEngineDown = errors.New("the engine is stopped")

func TestHolderYieldsToANodeThatCanServe(t *testing.T) {
	peertest.Short(t)
	atHome(t, 3, func(h home) {
		h.withProxy()
		first := h.holder()
		others := h.Rest(first)
		first.Engine.SetFault(errEngineDown)
		others[0].Engine.SetFault(errEngineDown)
		h.stays(first, 30*time.Second)

		h.Pass(25 * time.Second)
		first.Engine.SetFault(nil)
		h.stays(others[1], 2*time.Minute)
	})
}

func TestAddressStaysIfNoNodeCanServe(t *testing.T) {
	atHome(t, 2, func(h home) {
		h.withProxy()
		for _, n := range h.Nodes {
			n.Engine.SetFault(errEngineDown)
		}
		h.stays(h.holder(), 2*time.Minute)
	})
}

func TestSlowUpdateMovesNoAddress(t *testing.T) {
	atHome(t, 2, func(h home) {
		proxy := h.withProxy()
		h.Script(fake.Behaviour{StartTakes: 50 * time.Second})
		proxy.Env = map[string]string{"VERSION": "2"}
		began := h.Now()
		h.Did(h.Nodes[0].Agent.Put(h.T.Context(), proxy, api.WriteOptions{}))
		h.stays(h.holder(), 3*time.Minute)
		h.WantStarts(began, 2, "the update")
	})
}
