package core

import (
	"encoding/hex"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// TokenOf returns the token with that hash. It returns false if there is none that works now.
func (c *Core) TokenOf(hash [32]byte, now time.Time) (api.Token, bool) {
	text := hex.EncodeToString(hash[:])
	for _, t := range c.index.Tokens {
		if t.Hash == text && !t.Removed && !t.Expired(now) {
			return status.Token(t, now), true
		}
	}
	return api.Token{}, false
}
