package record

import (
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// TokenPrefix begins the key of every API token in the table.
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

// TokenKind declares the records t/NAME. An unreadable record disables the token, because the previous version may allow something that
// the new one forbids.
var TokenKind = declare(Kind[string, *Token]{
	Prefix:     TokenPrefix,
	Subject:    subjectWithNoun("API token"),
	Created:    incarnationOf,
	ParseKey:   nameIn[string],
	Decode:     DecodeToken,
	Unreadable: func(r gossip.Record, _ error) *Token { return blankToken(r) },
})

func (t *Token) stamp() *gossip.Stamp { return &t.Stamp }

// Expired reports whether the token's expiry time has come, so that it does not work even if nobody has removed it.
func (t *Token) Expired(now time.Time) bool {
	return !t.ExpiresAt.IsZero() && !now.Before(t.ExpiresAt)
}

// Record encodes the token for the table.
func (t *Token) Record(now time.Time) (gossip.Record, error) {
	return Encode(TokenPrefix+t.Name, t, t.Stamp, t.Removed, now)
}

// DecodeToken decodes the record of a token. The value of a removed token's record is not read.
func DecodeToken(r gossip.Record) (*Token, error) {
	t := blankToken(r)
	if t == nil {
		return nil, fmt.Errorf("invalid record key %.80q for a token", r.Key)
	}
	if r.Removed {
		return t, nil
	}
	if err := wire.Unmarshal(r.Value, t); err != nil {
		return nil, err
	}
	return t, nil
}

// blankToken returns a token with only the record's metadata filled in, or nil if the key is malformed.
func blankToken(r gossip.Record) *Token {
	name := strings.TrimPrefix(r.Key, TokenPrefix)
	if !api.ValidTokenName(name) {
		return nil
	}
	return &Token{Name: name, Stamp: r.Stamp, Removed: r.Removed, By: SignerOf(r)}
}
