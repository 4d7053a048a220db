package record

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// TokenPrefix begins the key of every API token in the table. Nodes of version 0.2.0 pass these records on, but accept none
// of the tokens.
const TokenPrefix = "t/"

// Token is the record of an API token. It has only the hash of the token, and is never changed in place.
type Token struct {
	Hash      string    `json:"hash"` // SHA-256 of the token, in hexadecimal
	Role      api.Role  `json:"role"`
	Projects  []string  `json:"projects,omitempty"`
	Allow     []string  `json:"allow,omitempty"`
	Domains   []string  `json:"domains,omitempty"`
	ExpiresAt time.Time `json:"expires_at,omitzero"`

	Name    string       `json:"-"`
	Stamp   gossip.Stamp `json:"-"` // Major is when the token was created, in Unix ms
	Removed bool         `json:"-"`
	By      string       `json:"-"` // the name of the token with which a user wrote this version, see [Sign]
}

// Expired reports whether the token's expiry time has come, so that it does not work even if nobody has removed it.
func (t *Token) Expired(now time.Time) bool {
	return !t.ExpiresAt.IsZero() && !now.Before(t.ExpiresAt)
}
