//go:build !linux

package lab

import (
	"context"
	"errors"
	"time"
)

type delay struct{}

func (*delay) close() error { return nil }

// slow fails: it needs Linux.
func (*Switch) slow(context.Context, string, time.Duration) error {
	return errors.New("links can only be slowed down on Linux")
}
