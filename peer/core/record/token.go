package record

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// TokenPrefix begins the key of every token for the API in the table. Nodes of the second release pass these records on,
// and know none of the tokens.
const TokenPrefix = "t/"

// Token is a token as the table has it. It is never changed in place.
type Token struct {
	Hash      string    `json:"hash"` // SHA-256 of the token, in hexadecimal
	Role      api.Role  `json:"role"`
	Projects  []string  `json:"projects,omitempty"`
	Allow     []string  `json:"allow,omitempty"`
	ExpiresAt time.Time `json:"expires_at,omitzero"`

	Name    string       `json:"-"`
	Stamp   gossip.Stamp `json:"-"` // as with jobs
	Removed bool         `json:"-"`
	By      string       `json:"-"` // as with members
}

// Expired reports whether the token does not work any more, although nobody has removed it.
func (t *Token) Expired(now time.Time) bool {
	return !t.ExpiresAt.IsZero() && !now.Before(t.ExpiresAt)
}
