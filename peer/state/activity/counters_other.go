//go:build !linux

package activity

import (
	"errors"
	"syscall"
)

// readCounters is implemented only for Linux.
func readCounters(syscall.RawConn) (counters, error) { return counters{}, errors.ErrUnsupported }
