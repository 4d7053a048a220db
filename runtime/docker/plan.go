package docker

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/go-connections/nat"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// maxProcesses bounds the processes and threads of one container whose job says nothing about it. It is
// there to protect the machine from a container that starts ever more. Large databases need some thousands.
const maxProcesses = 16384

// plan describes a container that the engine is to create: Docker's two configurations, and what else its start needs.
type plan struct {
	name   string
	labels runtime.Labels
	image  string
	pull   string // the pull policy: "missing", "always" or "never"
	asIs   bool   // the image is used even if it is for another platform
	config *container.Config
	host   *container.HostConfig
	waiter []string // the entry point that makes an attended task wait for its client; nil for other tasks
	noCopy []string // the targets of the volumes that are not populated from the image

	keep        bool // runtime.Spec.Keep; the next five fields are copied from the Spec too
	writes      bool
	scratch     []string
	since       uint64
	anonymous   []runtime.AnonymousMount
	inherited   map[string]string
	secrets     []runtime.SecretFile
	imageMounts []api.Volume              // the files and directories of other images that the task mounts
	lease       func() (time.Time, error) // runtime.Spec.Lease; may be nil
}

// planOf returns the plan for spec. As with docker run, the command replaces that of the
// image, and the entry point replaces both.
func planOf(spec runtime.Spec, netRaw bool) (plan, error) {
	if err := spec.Labels.Check(); err != nil {
		return plan{}, err
	}
	if spec.Image == "" {
		return plan{}, errors.New("the docker driver requires an image")
	}
	env, err := environment(spec)
	if err != nil {
		return plan{}, err
	}
	labels, err := writeLabels(spec.Labels)
	if err != nil {
		return plan{}, err
	}
	for _, label := range []string{labelKeep, labelAnonymous, labelShared} { // or the image's labels would say something
		labels[label] = ""
	}
	maps.Copy(labels, composeLabels(spec))
	p := plan{
		name: nameOf(spec.Labels), labels: spec.Labels,
		image: spec.Image, pull: spec.Pull, asIs: spec.Pull == "always" || spec.Pull == "never",
		secrets: spec.Secrets, keep: spec.Keep, writes: spec.Writes, scratch: spec.Scratch, since: spec.Since,
		anonymous: spec.Anonymous, inherited: spec.Inherited,
	}
	stop := int((time.Duration(spec.Labels.StopTimeout) + time.Second - 1) / time.Second)
	p.config = &container.Config{
		Image: spec.Image, Cmd: spec.Command, Env: env, Labels: labels, StopTimeout: &stop,
	}
	pids := cmp.Or(spec.Options.PidsLimit, maxProcesses)
	p.host = &container.HostConfig{
		RestartPolicy: container.RestartPolicy{Name: container.RestartPolicyDisabled},
		PidsLimit:     &pids,
	}
	p.confine(spec.Access, netRaw)
	p.keepEmpty(spec.KeepEmpty)
	p.apply(spec.Options)
	if err := p.useNetwork(spec); err != nil {
		return plan{}, err
	}
	if err := p.check(spec.Check); err != nil {
		return plan{}, err
	}
	if memory := int64(spec.Limits.Memory); memory > 0 {
		p.host.Memory, p.host.MemorySwap = memory, memory // equal values mean no swap
	}
	p.host.NanoCPUs = int64(spec.Limits.CPUs) * 1e6
	return p, p.publish(spec.Labels)
}

// publish binds each port of the task to its address on the node, or to all addresses if it
// has none.
func (p *plan) publish(l runtime.Labels) error {
	if p.host.NetworkMode.IsHost() {
		return nil // its ports are the node's own
	}
	p.config.ExposedPorts, p.host.PortBindings = nat.PortSet{}, nat.PortMap{}
	for _, want := range l.Ports {
		protocol := cmp.Or(want.Protocol, "tcp")
		port, err := nat.NewPort(protocol, strconv.Itoa(want.Target))
		if err != nil || want.Target < 1 || want.Published < 1 || want.Published > 65535 {
			return fmt.Errorf("port %d:%d/%.10s cannot be published", want.Published, want.Target, protocol)
		}
		p.config.ExposedPorts[port] = struct{}{}
		p.host.PortBindings[port] = append(p.host.PortBindings[port], nat.PortBinding{
			HostIP: want.HostIP, HostPort: strconv.Itoa(want.Published),
		})
	}
	return nil
}

// clampCPUs brings the planned CPU limit into the range that the engine accepts: from a hundredth of a core to cpus, the number of cores
// that its machine has. No limit stays no limit.
func (p *plan) clampCPUs(cpus int) {
	most := int64(cpus) * 1e9
	switch {
	case p.host.NanoCPUs <= 0:
		p.host.NanoCPUs = 0
	case p.host.NanoCPUs < 1e7:
		p.host.NanoCPUs = 1e7
	case most > 0 && p.host.NanoCPUs > most:
		p.host.NanoCPUs = most
	}
}

// environment returns the task's environment as NAME=value: the variables of spec, and those ORCH_ variables that spec does not set.
func environment(spec runtime.Spec) ([]string, error) {
	l := spec.Labels
	vars := map[string]string{
		"ORCH_JOB": l.Job, "ORCH_TASK": l.Task().Slot(), "ORCH_INDEX": strconv.Itoa(l.Slot),
		"ORCH_LIFE": strconv.FormatInt(l.Incarnation, 10), "ORCH_EPOCH": strconv.FormatUint(l.Epoch, 10), "ORCH_NODE": string(l.Node),
	}
	maps.Copy(vars, spec.Env)
	return runtime.Environment(vars)
}
