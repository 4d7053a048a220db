//go:build !linux

package lab

import (
	"context"
	"errors"
	"time"
)

type delay struct{}

// Slow fails: it needs Linux.
func (l *Lab) Slow(context.Context, *Node, time.Duration) error {
	return errors.New("slow: links can only be slowed down on Linux")
}
