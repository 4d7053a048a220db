//go:build !linux

package subnet

import (
	"net/netip"
	"time"
)

func repeatLookups(netip.Addr) {}

// lookupFailed is always false, since only Linux is asked whether the router answers.
func lookupFailed(netip.Addr, error, time.Time) bool { return false }
