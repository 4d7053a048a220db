package bidding

import (
	"bytes"
	"cmp"
	"fmt"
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
}

// String returns the name of the attempt: "web.3@2".
func (c Claim) String() string {
	return api.TaskID{Job: c.Job, Index: c.Slot, Epoch: c.Epoch}.String()
}

func (c Claim) key() []byte {
	return strconv.AppendUint(slotPrefix(c.Job, c.Incarnation, c.Slot), c.Epoch, 10)
}

// slotPrefix returns the key prefix of all claims of a slot. It is unambiguous because job names contain no slash.
func slotPrefix(job string, incarnation int64, slot int) []byte {
	return append(strconv.AppendInt(jobPrefix(job, incarnation), int64(slot), 10), '/')
}

// jobPrefix returns the key prefix of all claims of one incarnation of a job.
func jobPrefix(job string, incarnation int64) []byte {
	key := make([]byte, 0, len(job)+64) // leave space for the suffix: each recount builds thousands of keys
	return append(strconv.AppendInt(append(append(key, job...), '/'), incarnation, 10), '/')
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
	return l.capacity.Sub(l.used).Max(api.Resources{})
}

// With returns a copy of the ledger with the claims added, whether or not they fit.
func (l Ledger) With(claims ...Claim) Ledger {
	l = l.initialized()
	all, ports := l.claims.Txn(), l.ports.Txn()
	for _, c := range claims {
		c.Resources = c.Resources.Max(api.Resources{})
		key := c.key()
		if v, ok := all.Get(key); ok {
			// Merge with the existing claim for the same attempt.
			old := v.(Claim)
			l.used = l.used.Sub(old.Resources)
			c.Resources = c.Resources.Max(old.Resources)
			c.Ports = append(append([]api.Port{}, old.Ports...), c.Ports...)
		}

		l.used = l.used.Add(c.Resources)
		all.Insert(key, c)
		for _, p := range c.Ports {
			ports.Insert(portKey(p, key), portClaim{p, c, string(key)})
		}
	}

	l.claims, l.ports = all.Commit(), ports.Commit()
	return l
}

// Without returns a copy of the ledger with all claims of the slot removed, regardless of their epoch.
func (l Ledger) Without(job string, incarnation int64, slot int) Ledger {
	l = l.initialized()
	prefix := slotPrefix(job, incarnation, slot)
	l.claims.Root().WalkPrefix(prefix, func(key []byte, v any) bool {
		c := v.(Claim)
		l.used = l.used.Sub(c.Resources)
		for _, p := range c.Ports {
			l.ports, _, _ = l.ports.Delete(portKey(p, key))
		}
		return false
	})
	l.claims, _ = l.claims.DeletePrefix(prefix)
	return l
}

// Fits returns nil if the claim can be added to the ledger, and a refusal otherwise. It checks resources, the per-node task limit and
// host ports. If the ledger already has a claim for the same attempt, only the difference has to fit.
func (l Ledger) Fits(claim Claim) *api.Refusal {
	l = l.initialized()
	key := claim.key()
	need := claim.Resources
	if v, ok := l.claims.Get(key); ok {
		need = need.Sub(v.(Claim).Resources).Max(api.Resources{})
	}

	if refusal := l.fitsFree(need); refusal != nil {
		return refusal
	}
	if claim.MaxPerNode > 0 && l.count(claim) >= claim.MaxPerNode {
		return refuseMaxPerNode(claim)
	}
	for _, p := range claim.Ports {
		if holder, taken := l.portHolder(p, key); taken {
			return refuse(CodePortTaken, RetryCapacity, "port %s/%s is in use by %s", p.HostPort(), transport(p),
				api.TaskID{Job: holder.Job, Index: holder.Slot})
		}
	}
	return nil
}

// count returns the number of other claims in the ledger that belong to the same job as the given claim. If the job has no per-node
// limit, it returns 0 without counting.
func (l Ledger) count(c Claim) (n int) {
	if c.MaxPerNode == 0 {
		return 0
	}
	own := c.key()
	l.initialized().claims.Root().WalkPrefix(jobPrefix(c.Job, c.Incarnation), func(key []byte, _ any) bool {
		if !bytes.Equal(key, own) {
			n++
		}
		return false
	})
	return n
}

// refuseMaxPerNode returns the refusal for a claim that would exceed its job's per-node task limit.
func refuseMaxPerNode(c Claim) *api.Refusal {
	return refuse(CodeMaxPerNode, RetryCapacity, "has reached the per-node limit of %d for %s", c.MaxPerNode, c.Job)
}

// fitsFree returns nil if the needed resources are free, or else a refusal that names the shortage. The refusal is permanent if they
// exceed the node's total capacity.
func (l Ledger) fitsFree(need api.Resources) *api.Refusal {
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

// portHolder returns a claim whose host port collides with the given port. It ignores the claim with the given key.
func (l Ledger) portHolder(p api.Port, key []byte) (found Claim, taken bool) {
	l.ports.Root().WalkPrefix(portPrefix(p), func(_ []byte, v any) bool {
		h := v.(portClaim)
		taken = h.claimKey != string(key) && h.Collides(p)
		found = h.claim
		return taken
	})
	return found, taken
}

// initialized returns the ledger with its trees allocated. This makes the zero Ledger usable as a node without capacity.
func (l Ledger) initialized() Ledger {
	if l.claims == nil {
		l.claims, l.ports = iradix.New(), iradix.New()
	}
	return l
}
