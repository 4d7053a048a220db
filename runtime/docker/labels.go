package docker

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// The labels of a container. Other versions of orch read them, and people use them with
// docker ps --filter, so their names and forms must never change.
const (
	labelCluster     = "orch.cluster"
	labelJob         = "orch.job"
	labelIncarnation = "orch.life"
	labelSlot        = "orch.slot"
	labelEpoch       = "orch.epoch"
	labelTask        = "orch.task" // "web.3", for filters; the labels above say the same
	labelNode        = "orch.node"
	labelBoot        = "orch.boot"
	labelTemplate    = "orch.template_hash"
	labelLock        = "orch.lock"
	labelResources   = "orch.resources" // JSON
	labelPorts       = "orch.ports"     // JSON
	labelStopTimeout = "orch.stop_timeout"
	labelSignature   = "orch.signature"   // the node's signature of the container's name and labels
	labelHealthcheck = "orch.healthcheck" // JSON; only if the node makes the checks
)

// writeLabels encodes l as the Docker labels of a container.
func writeLabels(l runtime.Labels) (map[string]string, error) {
	resources, err := json.Marshal(l.Resources)
	if err != nil {
		return nil, err
	}
	if l.Ports == nil {
		l.Ports = []api.Port{}
	}
	ports, err := json.Marshal(l.Ports)
	if err != nil {
		return nil, err
	}
	return map[string]string{
		labelCluster: l.Cluster, labelJob: l.Job, labelIncarnation: strconv.FormatInt(l.Incarnation, 10), labelSlot: strconv.Itoa(l.Slot),
		labelEpoch: strconv.FormatUint(l.Epoch, 10), labelTask: l.Task().Slot(), labelNode: string(l.Node), labelBoot: l.Boot,
		labelTemplate: l.TemplateHash, labelLock: l.LockFile, labelResources: string(resources), labelPorts: string(ports),
		labelStopTimeout: l.StopTimeout.String(),
	}, nil
}

// readLabels is the inverse of writeLabels. It fails for labels that writeLabels would not
// make.
func readLabels(m map[string]string) (runtime.Labels, error) {
	l := runtime.Labels{
		Cluster: m[labelCluster], Job: m[labelJob], Node: api.NodeID(m[labelNode]), Boot: m[labelBoot],
		TemplateHash: m[labelTemplate], LockFile: m[labelLock],
	}
	var faults []error
	check := func(label string, err error) {
		if err != nil {
			faults = append(faults, fmt.Errorf("label %s: %w", label, err))
		}
	}
	var err error
	l.Incarnation, err = strconv.ParseInt(m[labelIncarnation], 10, 64)
	check(labelIncarnation, err)
	l.Slot, err = strconv.Atoi(m[labelSlot])
	check(labelSlot, err)
	l.Epoch, err = strconv.ParseUint(m[labelEpoch], 10, 64)
	check(labelEpoch, err)
	stop, err := time.ParseDuration(m[labelStopTimeout])
	l.StopTimeout = api.Duration(stop)
	check(labelStopTimeout, err)
	check(labelResources, json.Unmarshal([]byte(m[labelResources]), &l.Resources))
	check(labelPorts, json.Unmarshal([]byte(m[labelPorts]), &l.Ports))
	if len(faults) == 0 {
		check(labelJob, l.Check())
	}
	return l, errors.Join(faults...)
}

// nameOf returns the container's name. All starts of one attempt use the same name, so the
// engine itself lets only one of them exist. No other attempt on the engine has it,
// whatever its node and cluster.
func nameOf(l runtime.Labels) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %d", l.Cluster, l.Node, l.Incarnation))
	return fmt.Sprintf("orch-%s-%d-%d-%s", l.Job, l.Slot, l.Epoch, hex.EncodeToString(sum[:5]))
}
