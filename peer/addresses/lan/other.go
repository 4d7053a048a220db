//go:build !linux

package lan

import (
	"errors"
	"net/netip"
)

var errNoLinux = errors.New("does not run Linux")

// Find implements Machine.
func (This) Find(netip.Addr) (Link, error) { return Link{}, errNoLinux }

// Open implements Machine.
func (This) Open(netip.Addr, Link) (Port, error) { return nil, errNoLinux }
