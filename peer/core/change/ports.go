package change

import (
	"net/netip"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// checkPorts returns a PortTaken error if next, a job's version after old, gains a port of orch itself, or an ingress port that
// another running job has. Two jobs can still come to have the same ingress port, on both sides of a partition or through a node
// of an earlier release. Then [record.IngressOwners] decides.
func (e *Editor) checkPorts(old, next *record.Job) error {
	if next.Removed {
		return nil
	}

	existed := old != nil && !old.Removed
	for _, p := range next.Spec.Ports {
		if !p.Ingress() {
			had := existed && slices.Contains(old.Spec.Ports, p)
			if e.hidesOwnPort(p) && next.Rollback == nil && !had {
				return api.Errorf(api.PortTaken, "job %s cannot publish port %d: the port is reserved for orch", next.Spec.Name, p.Published).
					WithHint("choose another port")
			}
			continue
		}

		had := existed && old.Spec.HasIngress(p.Published)
		if slices.Contains(e.OwnPorts, p.Published) && next.Rollback == nil && !had {
			return api.Errorf(api.PortTaken, "job %s cannot publish port %d on all nodes: the port is reserved for orch",
				next.Spec.Name, p.Published).
				WithHint("choose another port")
		}
		if owner := e.Index.PortOwner(p, old, next); owner != nil {
			return api.PortHeld(next.Spec.Name, p.Published, owner.Spec.Name)
		}
	}
	return nil
}

// hidesOwnPort reports whether a task with the host port p would listen where an agent does, or where commands look for one: on
// one of the agent's TCP ports, on loopback or on all addresses. On one specific address of the network, the port may well be
// free.
func (e *Editor) hidesOwnPort(p api.Port) bool {
	ip, err := netip.ParseAddr(p.HostIP)
	coversLoopback := err != nil || ip.IsUnspecified() || ip.Unmap().IsLoopback()
	return p.Protocol != "udp" && slices.Contains(e.OwnPorts, p.Published) && coversLoopback
}
