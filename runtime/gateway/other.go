//go:build !linux

package gateway

import (
	"context"
	"errors"
	"net/netip"

	"github.com/exitae337/orchestergo/runtime"
)

var errLinux = errors.New("the task network gateway requires Linux")

// Serve fails on this system.
func Serve(context.Context, string, netip.Prefix) error { return errLinux }

// Open fails on this system.
func Open(context.Context, string) (runtime.Gateway, error) { return nil, errLinux }
