package runtime

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Labels identify a container, and are stored with it: they say which attempt of which task it is, and on which node. Boot,
// TemplateHash, LockFile and the fields after it are for the agent that finds the container later.
type Labels struct {
	Cluster      string        `json:"cluster"`
	Job          string        `json:"job"`
	Incarnation  int64         `json:"life"` // tells apart jobs that had the same name
	Slot         int           `json:"slot"`
	Epoch        uint64        `json:"epoch"`
	Node         api.NodeID    `json:"node"`
	Boot         string        `json:"boot"` // the run of the agent that started the container
	TemplateHash string        `json:"template_hash"`
	LockFile     string        `json:"lock"`      // the path of a file that Node's agent keeps locked while it runs
	Resources    api.Resources `json:"resources"` // what the task reserves on the node
	Ports        []api.Port    `json:"ports"`     // the published ports, with their host addresses
	StopTimeout  api.Duration  `json:"stop_timeout"`
}

// Task returns the ID of the attempt that has these labels, which prints as "web.3@2".
func (l Labels) Task() api.TaskID { return api.TaskID{Job: l.Job, Index: l.Slot, Epoch: l.Epoch} }

// Check fails unless l can be the labels of a task, whoever wrote them.
func (l Labels) Check() error {
	if !api.ValidJobName(l.Job) {
		return fmt.Errorf("invalid job name %.80q", l.Job)
	}
	if l.Slot < 0 || l.Incarnation < 0 {
		return fmt.Errorf("invalid task: index %d, incarnation %d", l.Slot, l.Incarnation)
	}
	return nil
}

// Spec is all that a driver needs to start one attempt of a task.
type Spec struct {
	Labels  Labels
	Image   string
	Pull    string // "missing", "always", "never"
	Command []string
	Env     map[string]string // the job's variables, and those that start with ORCH_
	Limits  api.Resources     // the limits of CPU and memory; zero means no limit
	Access  api.Access        // special rights on the node
	Options api.ContainerOptions
	Check   api.Healthcheck // the health check; if it is zero, that of the image applies
	Project string          // the Compose project to which the job belongs, or ""
	// NodePorts are the TCP ports that a process is expected to open on the node's own network.
	NodePorts []uint16
	// IsRepair is set if the task replaces one whose node has failed.
	IsRepair bool
	// Priority is that of the job. It biases whom the kernel kills for memory, see [OOMScoreAdj].
	Priority int
	// DNS is the address of the gateway that answers the task's DNS queries. The task is in the
	// network of OpenNetwork then. The zero value leaves both as the engine has them.
	DNS netip.Addr
	// Services, if set, returns the names that the task finds by DNS and must reach without an HTTP
	// proxy. ".shop" stands for all names that end with it. The list grows with the cluster, so it is
	// made only for an engine that has a proxy.
	Services func() []string
	// Keep makes the task's next container inherit the volumes that this one gets for the VOLUME paths of its image, except those at or
	// below the directories in Scratch. The next container must not start until this one has ended.
	Keep    bool
	Scratch []string
	// Anonymous has the anonymous volumes that the task mounts whatever its image declares. Access may have them too, by name.
	Anonymous []AnonymousMount
	// Inherited has, by path, the volumes that the task gets in place of new ones, as after they were sent from another node.
	Inherited map[string]string
	// Writes says that the task writes to data other than unnamed volumes. A container with any data gets the hostname of its
	// predecessor.
	Writes bool
	// Since is the first epoch since which all attempts of the task have been on this node. Unnamed volumes of earlier attempts are out
	// of date, and are not inherited.
	Since uint64
	// KeepEmpty lists the named volumes that must not get the files which the image has at their targets.
	KeepEmpty []string
	// Again is the ID of an exited container of an earlier attempt, or "". If the driver still has that container and can reuse it, it
	// restarts that one in place of creating a new one.
	Again string
	// Network is, for a sidecar, the ID of its network owner: the container whose network namespace it joins because Options.NetworkMode
	// names a job. An exited container that has joined another owner is replaced, and not restarted.
	Network string
	// View makes read-only views of the volume copies that the task mounts, and returns their directories by volume name. A driver
	// calls it right before the start, when no container of the attempt runs. It is nil if the task mounts no replica.
	View func(context.Context) (map[string]string, error)
	// Lease returns the end of the container's first lease, or the zero time if it needs none. A [Leaser] calls it right before the
	// start, and does not start the container if it fails. It may be nil.
	Lease func() (until time.Time, err error)
	// Secrets are files that the task gets. Their values must not be stored on a disk or written to a log.
	Secrets []SecretFile
}

// SecretFile is a file in a task with a secret value.
type SecretFile struct {
	Path     string
	UID, GID int
	Mode     int // permissions
	Writable bool
	Value    []byte
}

// State is the state of a container, as its engine has it.
type State string

// States of a container. A container that is gone is not listed.
const (
	Created State = "created" // not started yet, or just starting
	Running State = "running"
	Exited  State = "exited"
)

// Proof says how far the labels of a container can be trusted. An engine gives each
// container the labels of its image, and an image can be made from a container. So any
// container may have a copy of another one's labels.
type Proof string

const (
	// Proven labels were signed by their node for this container, or are stored where
	// nobody else writes.
	Proven Proof = ""
	// Unsigned labels have no signature, as in version 0.1.0, but fit the container's
	// name.
	Unsigned Proof = "unsigned"
	// Copied labels do not fit the container's name, or were signed for another container.
	Copied Proof = "copied"
)

// Container is one started attempt, as its engine sees it.
type Container struct {
	ID         string // given by the engine; it never changes
	Labels     Labels
	Proof      Proof // how far Labels can be trusted
	State      State
	PID        int // 0 if there is no process
	StartedAt  time.Time
	FinishedAt time.Time // zero unless Exited
	ExitCode   int       // -1 if it is not known
	OOM        bool      // it ended because it ran out of memory
	// Interrupted reports that the container may have been stopped before its work was
	// done, although no agent stopped it. No agent saw it end, and since then the engine or
	// the machine has restarted, or it had got a signal to end. Many programs exit with 0
	// in that case, so the exit code says nothing.
	Interrupted bool
	Reason      string // why it ended badly, such as "killed by signal 9"; Paused for a paused one

	Address netip.Addr // its address in the network of OpenNetwork; zero if it is not in that network
	Listens []uint16   // the TCP ports on which it listens at Address, sorted; nil if they are not known
	// Unopened are those of [Spec.NodePorts] on which the task is known not to have listened yet.
	Unopened []uint16
	// OnDefaultBridge reports that the container runs in the engine's default network, since that of OpenNetwork was missing when it
	// started. No filter applies to it.
	OnDefaultBridge bool

	Network string // identifies its network namespace while it runs: containers with the same value share one; "" if not known

	Declared       []string         // all VOLUME paths of the image, sorted
	AnonymousPaths []string         // the VOLUME paths of the image at which the task's next container inherits a volume, sorted
	Anonymous      []AnonymousMount // all anonymous volumes that outlive the container, sorted by path

	Health       Health // set only while the container is Running
	HealthReport string // the output of its last check if that failed; if Health is empty, why it cannot be checked
}

// Health is what the health checks of a container say. Without checks it is empty.
type Health string

// The states of health. A container is starting until a check has passed, or too many have failed.
const (
	HealthStarting Health = "starting"
	Healthy        Health = "healthy"
	Unhealthy      Health = "unhealthy"
)

// Paused is the Reason of a Running container that was paused.
const Paused = "paused"

// ExitReason returns the Reason for an exit code: "killed by signal 9" for 137, and "" for codes
// that stand for no signal. A program can also exit with such a code by itself, as a shell does
// whose command was killed.
func ExitReason(code int) string {
	const firstSignal, lastSignal = 128 + 1, 128 + 64
	if code < firstSignal || code > lastSignal {
		return ""
	}
	return fmt.Sprintf("killed by signal %d", code-128)
}

// Environment returns variables as NAME=value, sorted by name. It fails if a container could
// not get one of them as it is.
func Environment(variables map[string]string) ([]string, error) {
	env := make([]string, 0, len(variables))
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		if name == "" || strings.ContainsAny(name, "=\x00") {
			return nil, fmt.Errorf("invalid environment variable name %.80q", name)
		}
		if strings.ContainsRune(variables[name], 0) {
			return nil, fmt.Errorf("the value of %s has a NUL byte", name)
		}
		env = append(env, name+"="+variables[name])
	}
	return env, nil
}
