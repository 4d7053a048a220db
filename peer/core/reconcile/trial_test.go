package reconcile_test

import (
	"net/netip"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// A new copy has to listen on the published ports on which the copy before it does.
func TestNewCopyAnswersOnPublishedPorts(t *testing.T) {
	// next has a copy run that follows another one, which answers on port 80.
	next := func(ran time.Duration, listens, replaces string, change func(*localWorld)) func(*localWorld) {
		return func(w *localWorld) {
			w.job.Spec.Ports = []api.Port{{Published: 80, Target: 8080, Mode: api.PortIngress},
				{Published: 443, Target: 8443}, {Published: 80, Target: 53, Protocol: "udp"}}
			a, h := w.running(3, "c3"), w.held("c3", 3, runtime.Running)
			a.OpenPorts, a.RequiredPorts, a.ReplacedHash, a.StartedAt = listens, "80 22", replaces, w.Now.Add(-ran)
			a.OldInstance = &record.OldInstance{Epoch: 2, Node: "other", ContainerID: "c2", Hash: "x", OpenPorts: "8080 9000"}
			if replaces == "" {
				a.OldInstance.Hash = a.Hash
			}
			h.StartedAt, h.Address = a.StartedAt, netip.MustParseAddr("10.0.0.2") // the driver has not looked again
			if change != nil {
				change(w)
			}
		}
	}
	withDomain := func(w *localWorld) {
		w.job.Spec.Domains = []api.Domain{{Name: "x.lan", Port: 9000}}
		w.Slots[w.job.Slot(0)].RequiredDomainPorts = "9000"
	}
	good := []string{"report web.0@3 running [c3]"}
	runLocal(t, []localTest{
		{"it serves its domain", next(time.Minute, "8080 9000", "x", withDomain), good},
		{"it does not serve its domain yet", next(time.Minute, "8080", "x", withDomain), nil},
		{"it never serves its domain", next(6*time.Minute, "8080", "x", withDomain),
			[]string{"report web.0@3 failed: " + reason.New(reason.DomainPortTimeout, 9000, "x.lan").String() + " [c3] (failed)"}},
		{"its ports are deferred",
			next(6*time.Minute, "9100", "x", func(w *localWorld) { w.Slots[w.job.Slot(0)].PortsDeferred = true }), good},
		{"a new form listens", next(time.Minute, "8080", "x", nil), good},
		{"a new form listens elsewhere", next(4*time.Minute, "8443", "x", nil), nil},
		{"a new form listens elsewhere for longer than its start timeout", next(6*time.Minute, "8443", "x", nil),
			[]string{"report web.0@3 failed: did not listen on published port 8080 within its start timeout [c3] (failed)"}},
		{"the job does not publish the port any more",
			next(time.Minute, "8443", "x", func(w *localWorld) { w.job.Spec.Ports = w.job.Spec.Ports[1:] }), good},
		{"the job leads the port elsewhere now",
			next(time.Minute, "8443", "x", func(w *localWorld) { w.job.Spec.Ports[0].Target = 8443 }), good},
		{"it is paused", next(6*time.Minute, "8443", "x", func(w *localWorld) {
			w.Slots[w.job.Slot(0)].SetReason(reason.New(reason.Paused))
			w.Containers[0].Reason = runtime.Paused
		}), nil},
		{"the same form on another node listens elsewhere", next(4*time.Minute, "8443", "", nil), nil},
		{"the same form has had its start timeout", next(6*time.Minute, "8443", "", nil), good},
		{"the same form lacks a port that is not published", next(time.Minute, "8080", "", nil), good},
	})
}
