package change

import (
	"net/netip"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// checkPorts returns a PortTaken error if the write adds a port that orch itself uses, or an ingress port of another
// running job.
//
// Two jobs can still get the same ingress port during a partition, or through an older node. [record.IngressOwners]
// resolves such conflicts.
func (e *Editor) checkPorts(old, next *record.Job) error {
	if next.Removed {
		return nil
	}

	for _, port := range next.Spec.Ports {
		var err error
		if port.Ingress() {
			err = e.checkIngressPort(port, old, next)
		} else {
			err = e.checkHostPort(port, old, next)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkHostPort returns an error if the write adds a host port that orch itself uses. Automatic rollbacks are exempt.
func (e *Editor) checkHostPort(port api.Port, old, next *record.Job) error {
	hadPort := jobExists(old) && slices.Contains(old.Spec.Ports, port)
	if hadPort || next.Rollback != nil {
		return nil
	}

	if e.hidesOwnPort(port) {
		return api.Errorf(api.PortTaken, "job %s cannot publish port %d: the port is reserved for orch", next.Spec.Name, port.Published).
			WithHint("choose another port")
	}
	return nil
}

// checkIngressPort returns an error if the write adds an ingress port that orch itself or another job uses.
func (e *Editor) checkIngressPort(port api.Port, old, next *record.Job) error {
	hadPort := jobExists(old) && old.Spec.HasIngress(port.Published)
	addedByUser := !hadPort && next.Rollback == nil
	if addedByUser && slices.Contains(e.OwnPorts, port.Published) {
		return api.Errorf(api.PortTaken, "job %s cannot publish port %d on all nodes: the port is reserved for orch",
			next.Spec.Name, port.Published).
			WithHint("choose another port")
	}

	if owner := e.Index.PortOwner(port, old, next); owner != nil {
		return api.PortHeld(next.Spec.Name, port.Published, owner.Spec.Name)
	}
	return nil
}

// hidesOwnPort reports whether a host port would occupy an address where the agent listens or where the CLI looks for
// it: one of the agent's TCP ports, on loopback or on all addresses. The same port on a specific network address may be
// free, and is allowed.
func (e *Editor) hidesOwnPort(port api.Port) bool {
	ip, err := netip.ParseAddr(port.HostIP)
	coversLoopback := err != nil || ip.IsUnspecified() || ip.Unmap().IsLoopback()
	return port.Protocol != "udp" && slices.Contains(e.OwnPorts, port.Published) && coversLoopback
}
