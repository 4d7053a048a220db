package action

import "time"

// ExtendLeases gives containers the leases that they should have now.
type ExtendLeases struct{ Leases []Lease }

func (ExtendLeases) String() string { return "give containers their leases" }

// Lease is an effect. It says until when containers may run unless this agent renews the lease.
type Lease struct {
	Containers []string
	Until      time.Time // zero if they may run for ever
}
