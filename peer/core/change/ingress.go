package change

import (
	"net/netip"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A port of all nodes belongs to the running job that has it, and no write takes it away. Two jobs can still come to have
// the same one, on both sides of a partition or through a node of an earlier release. Then IngressOwners decides.

// takesPort returns a PortTaken error if next, the version after old, gains a port of all nodes that is not free, or
// one of orch itself.
func (e *Editor) takesPort(old, next *record.Job) error {
	for _, p := range next.Spec.Ports {
		if next.Removed {
			break
		}
		if !p.Ingress() {
			if e.hidesOwnPort(p) && next.Rollback == nil && (old == nil || old.Removed || !slices.Contains(old.Spec.Ports, p)) {
				return api.Errorf(api.PortTaken, "job %s cannot have port %d: it is one of orch itself", next.Spec.Name, p.Published).WithHint("choose another port")
			}
			continue
		}
		if slices.Contains(e.OwnPorts, p.Published) && next.Rollback == nil && (old == nil || old.Removed || !old.Spec.HasIngress(p.Published)) {
			return api.Errorf(api.PortTaken, "job %s cannot have port %d of all nodes: it is one of orch itself", next.Spec.Name, p.Published).WithHint("choose another port")
		}
		if holder := e.Index.PortOwner(p, old, next); holder != nil {
			return api.PortHeld(next.Spec.Name, p.Published, holder.Spec.Name)
		}
	}
	return nil
}

// hidesOwnPort reports whether a task with the host port p would listen where an agent does, or where commands look for one.
// On one address of the network, the port may well be free.
func (e *Editor) hidesOwnPort(p api.Port) bool {
	ip, err := netip.ParseAddr(p.HostIP)
	return p.Protocol != "udp" && slices.Contains(e.OwnPorts, p.Published) && (err != nil || ip.IsUnspecified() || ip.Unmap().IsLoopback())
}
