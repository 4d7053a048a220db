package action

import (
	"strings"
	"time"
)

// RenewLeases asks the voters to renew this node's leases of the named volumes, whose primaries it has.
type RenewLeases struct{ Volumes []string }

func (a RenewLeases) String() string { return "ask the members for " + strings.Join(a.Volumes, ", ") }

// ExtendLeases tells the fence, which ends a container when its lease runs out, until when containers of this node may run.
type ExtendLeases struct{ Leases []Lease }

func (ExtendLeases) String() string { return "give containers their leases" }

// Lease says until when containers may run unless the agent extends their lease. It is part of [ExtendLeases], and also the
// effect that applies it.
type Lease struct {
	Containers []string  // the ids of the containers
	Until      time.Time // the end of the lease; zero if the containers may run for ever
}
