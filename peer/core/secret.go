package core

import "github.com/exitae337/orchestergo/peer/core/record"

// SealedValues returns the values of a secret. The slice must not be changed.
func (c *Core) SealedValues(name string) []record.SealedValue {
	if s := c.index.Secret(name); s != nil {
		return s.Values
	}
	return nil
}
