//go:build !linux

package listens

import (
	"errors"
	"net/netip"
)

func queryListeners(int) ([]netip.AddrPort, error) { return nil, errors.ErrUnsupported }
