package change

import (
	"net/netip"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// checkPorts returns a PortTaken error if the write adds a port that orch itself uses, or an ingress port of another running job.
//
// Two jobs can still get the same ingress port during a partition, or through an older node. [record.IngressOwners] resolves such
// conflicts.
func (e *Editor) checkPorts(old, next *record.Job) error {
	if next.Removed {
		return nil
	}

	existed := old != nil && !old.Removed
	for _, p := range next.Spec.Ports {
		if !p.Ingress() {
			hadPort := existed && slices.Contains(old.Spec.Ports, p)
			if e.hidesOwnPort(p) && next.Rollback == nil && !hadPort {
				return api.Errorf(api.PortTaken, "job %s cannot publish port %d: the port is reserved for orch", next.Spec.Name, p.Published).
					WithHint("choose another port")
			}
			continue
		}

		hadPort := existed && old.Spec.HasIngress(p.Published)
		if slices.Contains(e.OwnPorts, p.Published) && next.Rollback == nil && !hadPort {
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

// hidesOwnPort reports whether a host port would occupy an address where the agent listens or where the CLI looks for it: one of the
// agent's TCP ports, on loopback or on all addresses. The same port on a specific network address may be free, and is allowed.
func (e *Editor) hidesOwnPort(p api.Port) bool {
	ip, err := netip.ParseAddr(p.HostIP)
	coversLoopback := err != nil || ip.IsUnspecified() || ip.Unmap().IsLoopback()
	return p.Protocol != "udp" && slices.Contains(e.OwnPorts, p.Published) && coversLoopback
}
