//go:build !linux

package subnet

import (
	"errors"
	"net/netip"
	"syscall"
)

func forget(netip.Addr) {}

// lookupFailed reports whether a dial has failed in the address lookup. BSD kernels have an error for only that.
func lookupFailed(_ netip.Addr, dialErr error) bool { return errors.Is(dialErr, syscall.EHOSTDOWN) }
