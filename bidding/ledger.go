package bidding

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	iradix "github.com/hashicorp/go-immutable-radix"

	"github.com/exitae337/orchestergo/api"
)

// Claim is the resources and host ports that one attempt of a task occupies on a node. Both an accepted award and
// an existing container make a claim.
type Claim struct {
	Job         string
	Incarnation int64
	Slot        int
	Epoch       uint64
	Resources   api.Resources
	Ports       []api.Port
	MaxPerNode  int // the claim fits only if the node then has at most this many claims of the job; 0 is no limit
	Apart       Apart
}

// String returns the name of the attempt: "web.3@2".
func (c Claim) String() string {
	return api.TaskID{Job: c.Job, Index: c.Slot, Epoch: c.Epoch}.String()
}

func (c Claim) key() []byte {
	return strconv.AppendUint(slotPrefix(c.Job, c.Incarnation, c.Slot), c.Epoch, 10)
}

// MaxNodeTasks is how many tasks one node accepts. Reservations do not bound their number, since they can be tiny or zero.
const MaxNodeTasks = 2000

// NoNodeLimit is the [NodeLimit] of a job that may have any number of tasks on a node.
const NoNodeLimit = math.MaxInt

// NodeLimit returns how many tasks of a job fit on one node, whatever its capacity.
func NodeLimit(maxPerNode int, hostPorts []api.Port) int {
	if len(hostPorts) > 0 {
		return 1 // only one task can bind a host port
	}
	if maxPerNode > 0 {
		return maxPerNode
	}
	return NoNodeLimit
}

// isAtNodeLimit reports whether a node with that many tasks of the claim's job has reached the job's per-node limit.
// The ledger compares ports one by one, since an old instance may have other ports than the claim.
func (c Claim) isAtNodeLimit(tasks int) bool { return tasks >= NodeLimit(c.MaxPerNode, nil) }

// slotPrefix returns the key prefix of all claims of a slot. It is unambiguous because job names contain no slash.
func slotPrefix(job string, incarnation int64, slot int) []byte {
	key := jobPrefix(job, incarnation)
	key = strconv.AppendInt(key, int64(slot), 10)
	return append(key, '/')
}

// jobPrefix returns the key prefix of all claims of one incarnation of a job.
func jobPrefix(job string, incarnation int64) []byte {
	key := make([]byte, 0, len(job)+64) // leave space for the suffix: each recount builds thousands of keys
	key = append(key, job...)
	key = append(key, '/')
	key = strconv.AppendInt(key, incarnation, 10)
	return append(key, '/')
}

// portClaim is a port that a claim takes.
type portClaim struct {
	api.Port
	claim    Claim
	claimKey string // of the claim, in Ledger.claims
}

// portPrefix returns the key prefix of all claims on a port, regardless of the address.
func portPrefix(p api.Port) []byte { return fmt.Appendf(nil, "%d/%s/", p.Published, transport(p)) }

// portKey is the key of one claim on a port at one address.
func portKey(p api.Port, claim []byte) []byte {
	return fmt.Appendf(portPrefix(p), "%s/%s", claim, p.HostIP)
}

// transport returns the port's protocol, which defaults to TCP.
func transport(p api.Port) string { return cmp.Or(p.Protocol, "tcp") }

// Ledger tracks the resources and ports that a node has committed to tasks. It is immutable: With and Without return new ledgers that
// share most of their memory with the original, so a bid can try thousands of additions.
//
// An old instance counts in addition to its successor until the engine reports it gone, so claims can temporarily exceed the capacity.
// Free then returns zero, and nothing fits.
type Ledger struct {
	capacity api.Resources
	used     api.Resources
	count    int          // of claims
	claims   *iradix.Tree // by Claim.key
	ports    *iradix.Tree // portClaims, by portKey
}

// NewLedger returns a ledger with the given capacity and claims. Claims for the same attempt are merged, taking the larger value of
// each resource.
func NewLedger(capacity api.Resources, claims []Claim) Ledger {
	return Ledger{capacity: capacity}.With(claims...)
}

// Capacity returns the node's total capacity.
func (l Ledger) Capacity() api.Resources { return l.capacity }

// Used returns the sum of the claims.
func (l Ledger) Used() api.Resources { return l.used }

// Free returns what is left of the capacity. It is never negative.
func (l Ledger) Free() api.Resources {
	return nonNegative(l.capacity.Sub(l.used))
}

// nonNegative returns the resources with negative amounts replaced by zero.
func nonNegative(r api.Resources) api.Resources { return r.Max(api.Resources{}) }

// With returns a copy of the ledger with the claims added, whether or not they fit.
func (l Ledger) With(claims ...Claim) Ledger {
	result := l.initialized()
	claimsTxn := result.claims.Txn()
	portsTxn := result.ports.Txn()

	for _, claim := range claims {
		claim.Resources = nonNegative(claim.Resources)
		key := claim.key()

		// Merge with an existing claim for the same attempt.
		if value, ok := claimsTxn.Get(key); ok {
			existing := value.(Claim)
			result.used = result.used.Sub(existing.Resources)
			claim.Resources = claim.Resources.Max(existing.Resources)
			claim.Ports = slices.Concat(existing.Ports, claim.Ports)
		} else {
			result.count++
		}

		result.used = result.used.Add(claim.Resources)
		claimsTxn.Insert(key, claim)
		for _, port := range claim.Ports {
			portsTxn.Insert(portKey(port, key), portClaim{Port: port, claim: claim, claimKey: string(key)})
		}
	}

	result.claims = claimsTxn.Commit()
	result.ports = portsTxn.Commit()
	return result
}

// Without returns a copy of the ledger that no longer reserves resources or ports for any instance of the given task.
func (l Ledger) Without(job string, incarnation int64, slot int) Ledger {
	return l.withoutPrefix(slotPrefix(job, incarnation, slot))
}

// WithoutJob returns a copy of the ledger without the claims of any incarnation of the job.
func (l Ledger) WithoutJob(job string) Ledger { return l.withoutPrefix([]byte(job + "/")) }

func (l Ledger) withoutPrefix(prefix []byte) Ledger {
	result := l.initialized()

	// Release the resources and ports of each claim.
	result.claims.Root().WalkPrefix(prefix, func(key []byte, value any) (stop bool) {
		claim := value.(Claim)
		result.used = result.used.Sub(claim.Resources)
		result.count--
		for _, port := range claim.Ports {
			result.ports, _, _ = result.ports.Delete(portKey(port, key))
		}
		return false
	})

	result.claims, _ = result.claims.DeletePrefix(prefix)
	return result
}

// CheckFit returns nil if the claim can be added to the ledger, and a refusal otherwise. It checks the anti-affinity
// group, resources, the per-node task limit and host ports.
func (l Ledger) CheckFit(claim Claim) *api.Refusal {
	ledger := l.initialized()
	key := claim.key()

	// The group comes first, because no amount of capacity would help.
	if refusal := ledger.checkApart(claim.Apart); refusal != nil {
		return refusal
	}

	// If the ledger already has a claim for the same attempt, only the difference has to fit.
	need := claim.Resources
	if value, ok := ledger.claims.Get(key); ok {
		existing := value.(Claim)
		need = nonNegative(need.Sub(existing.Resources))
	} else if refusal := ledger.checkTaskCount(0); refusal != nil {
		return refusal
	}
	if refusal := ledger.checkFreeCapacity(need); refusal != nil {
		return refusal
	}

	if claim.isAtNodeLimit(ledger.countSiblings(claim)) {
		return refuseMaxPerNode(claim)
	}

	for _, port := range claim.Ports {
		if holder, taken := ledger.portHolder(port, key); taken {
			task := api.TaskID{Job: holder.Job, Index: holder.Slot}
			return refuse(CodePortTaken, RetryCapacity, "port %s/%s is in use by %s", port.HostPort(), transport(port), task)
		}
	}
	return nil
}

// countSiblings counts the job's other tasks on this node, for checking the per-node limit. If the job has no such limit,
// it returns 0 without counting.
func (l Ledger) countSiblings(claim Claim) int {
	if claim.MaxPerNode == 0 {
		return 0
	}

	ownKey := claim.key()
	prefix := jobPrefix(claim.Job, claim.Incarnation)
	claims := l.initialized().claims

	count := 0
	claims.Root().WalkPrefix(prefix, func(key []byte, _ any) (stop bool) {
		if !bytes.Equal(key, ownKey) {
			count++
		}
		return false
	})
	return count
}

// refuseMaxPerNode returns the refusal for a claim that would exceed its job's per-node task limit.
func refuseMaxPerNode(c Claim) *api.Refusal {
	return refuse(CodeMaxPerNode, RetryCapacity, "has reached the per-node limit of %d for %s", c.MaxPerNode, c.Job)
}

// checkTaskCount returns nil if the node may have another task after the given number of additional ones, and a refusal otherwise.
func (l Ledger) checkTaskCount(additional int) *api.Refusal {
	if l.count+additional < MaxNodeTasks {
		return nil
	}
	return refuse(CodeNoRoom, RetryCapacity, "has reached the limit of %d tasks on one node", MaxNodeTasks)
}

// checkFreeCapacity returns nil if the needed resources are free, or else a refusal that names the shortage. The refusal
// is permanent if they exceed the node's total capacity.
func (l Ledger) checkFreeCapacity(need api.Resources) *api.Refusal {
	free := l.Free()
	if need.Fits(free) {
		return nil
	}

	var lacks []string
	if need.Memory > free.Memory {
		lacks = append(lacks, fmt.Sprintf("needs %s; %s free of %s", need.Memory, free.Memory, l.capacity.Memory))
	}
	if need.CPUs > free.CPUs {
		lacks = append(lacks, fmt.Sprintf("needs %s cpus; %s free of %s", need.CPUs, free.CPUs, l.capacity.CPUs))
	}

	reason := strings.Join(lacks, ", ")
	if !need.Fits(l.capacity) {
		return refuse(CodeNoRoom, RetryNever, "%s (exceeds the node's total capacity)", reason)
	}
	return refuse(CodeNoRoom, RetryCapacity, "%s", reason)
}

// portHolder finds a task on this node whose host port collides with the given port. It ignores the task that is stored
// under ownKey.
func (l Ledger) portHolder(port api.Port, ownKey []byte) (holder Claim, taken bool) {
	l.ports.Root().WalkPrefix(portPrefix(port), func(_ []byte, value any) (stop bool) {
		other := value.(portClaim)
		if other.claimKey == string(ownKey) || !other.Collides(port) {
			return false
		}

		holder = other.claim
		taken = true
		return true
	})
	return holder, taken
}

// initialized returns the ledger with its trees allocated. This makes the zero Ledger usable as a node without capacity.
func (l Ledger) initialized() Ledger {
	if l.claims == nil {
		l.claims = iradix.New()
		l.ports = iradix.New()
	}
	return l
}
