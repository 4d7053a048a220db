package core

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// specToRun returns what the driver is told to run for the start s, and the start timeout: how long the start may go without progress.
func (c *Core) specToRun(s action.Start) (runtime.Spec, time.Duration) {
	k := s.Key
	j, a := c.jobFor(k), c.index.Slot(k)
	hash := a.Hash
	if c.isEarlier(a, s.Epoch) {
		hash = a.Earlier.Hash
	}
	spec := c.withAddresses(*cmp.Or(j.SpecOf(hash), &j.Spec))
	env := map[string]string{}
	maps.Copy(env, spec.Env)
	maps.Copy(env, map[string]string{
		"ORCH_JOB": k.Job, "ORCH_TASK": k.String(), "ORCH_INDEX": strconv.Itoa(k.Slot),
		"ORCH_LIFE": strconv.FormatInt(k.Incarnation, 10), "ORCH_EPOCH": strconv.FormatUint(s.Epoch, 10), "ORCH_NODE": string(c.cfg.ID),
	})
	image, pull := imageOf(&spec)
	if a.Prepared && a.Restarts == 0 && hash == a.Hash {
		pull = PullAfterFetch(pull)
	}
	return runtime.Spec{
		Labels: runtime.Labels{
			Cluster: c.cfg.ClusterID, Job: k.Job, Incarnation: k.Incarnation, Slot: k.Slot, Epoch: s.Epoch,
			Node: c.cfg.ID, Boot: c.cfg.Boot, TemplateHash: hash, LockFile: c.cfg.Lock,
			Resources: spec.Resources, Ports: spec.Ports, StopTimeout: spec.StopTimeout,
		},
		Image: image, Pull: pull, Command: spec.Command, Env: env, Limits: spec.Limits, Priority: j.Spec.Priority,
		Access: spec.Access().For(k.Slot), Options: spec.ContainerOptions, Check: spec.Healthcheck, Project: spec.Labels[api.LabelProject],
		Keep: keepsImageVolumes(&spec), Scratch: spec.UserScratch(), Writes: !record.LifecycleOf(&spec).Batch && spec.Writes(),
		Since: cmp.Or(a.Since, s.Epoch), Again: c.reusableContainer(j, a, s), Network: c.networkFor(&spec, k.Slot),
		KeepEmpty: c.Volumes().KeptEmpty(&spec, k.Slot),
	}, time.Duration(j.Spec.StartTimeout)
}

// reusableContainer returns the id of an exited container of an earlier attempt that the start s should start again instead of making a
// new one, or "". There is one after `orch restart` and `orch stop`: as with Docker, the task then keeps all of its files. A container is
// not reused if its task has failed or has been on another node since, if the job has changed, or if it has read replicas.
func (c *Core) reusableContainer(j *record.Job, a *record.Assignment, s action.Start) string {
	if a.ReusedContainer != "" && a.Epoch() == s.Epoch {
		return a.ReusedContainer
	}
	resumes := a.Epoch() == s.Epoch && a.Hash == j.Hash && a.Failures <= 0 && a.Since != 0
	if !resumes || j.Lifecycle().Batch {
		return ""
	}
	if len(j.Spec.CopiesRead(s.Key.Slot)) > 0 || c.containerIn(s.Key, s.Epoch) != "" {
		return ""
	}
	var last *action.Container
	for i := range c.listing.Containers {
		if h := &c.listing.Containers[i]; h.Key() == s.Key && (last == nil || h.Labels.Epoch > last.Labels.Epoch) {
			last = h
		}
	}
	if last == nil || last.State != runtime.Exited || last.StartedAt.IsZero() {
		return ""
	}
	sameSpec := last.Driver == j.Spec.Driver && j.SpecOf(last.Labels.TemplateHash) == &j.Spec
	if last.Labels.Epoch < a.Since || !sameSpec {
		return ""
	}
	return last.ID
}

// endsAnyFirst reports whether this node has a container in one of the slots of a call for bids that has to stop before the next attempt
// starts here.
func (c *Core) endsAnyFirst(call bidding.Call) bool {
	return slices.ContainsFunc(c.listing.Containers, func(h action.Container) bool {
		ofJob := h.Labels.Job == call.Job.Name && h.Labels.Incarnation == call.Incarnation
		inCall := ofJob && slices.Contains(call.Slots, h.Labels.Slot)
		return inCall && h.State != runtime.Exited && endsFirst(call.Job, &h)
	})
}

// endsFirst reports whether a container of j has to stop before the next attempt starts on the same node, since that inherits its
// anonymous volumes, or listens on the same ports in a network that both share.
func endsFirst(j api.Job, h *action.Container) bool {
	return len(h.Kept) > 0 || j.NetworkOf() != "" || slices.Contains(j.HostNamespaces, "network")
}

// networkFor returns the id of the container whose network namespace the sidecar task i of spec joins. It returns "" if spec is no
// sidecar, or no such container runs.
func (c *Core) networkFor(spec *api.Job, i int) string {
	if spec.NetworkOf() == "" {
		return ""
	}
	if _, running := reconcile.NetworkOwners(spec, i, c.index.Jobs, c.listing.Containers); len(running) > 0 {
		return running[len(running)-1].ID
	}
	return ""
}

// SetAddresses records the IP addresses of the machine; nil says that they are not known.
// Floating addresses do not count, since they leave a task behind.
func (c *Core) SetAddresses(own []netip.Addr) {
	c.addresses = slices.DeleteFunc(slices.Clone(own), func(ip netip.Addr) bool { return c.index.Address(ip) != nil })
}

// withAddresses returns spec with only the ports that its task binds on this node, each with the address to which it is bound.
func (c *Core) withAddresses(spec api.Job) api.Job {
	spec.Ports = c.portsHere(&spec)
	return spec
}

// portsHere returns the ports that a task takes of this node, with the addresses to which the node binds them: ports without an address
// get the one that the node was started with. A task that uses the node's own network opens its ports itself, on any address it likes.
func (c *Core) portsHere(spec *api.Job) []api.Port {
	ports := spec.HostPorts()
	if c.cfg.PublishOn.IsValid() && spec.Driver == "docker" && !slices.Contains(spec.HostNamespaces, "network") {
		return record.PortsOn(c.cfg.PublishOn.String(), ports)
	}
	return ports
}
