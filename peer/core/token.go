package core

import (
	"encoding/hex"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// showOfTokenRecord returns the token as users see it.
func showOfTokenRecord(t *record.Token, now time.Time) api.Token {
	return api.Token{
		Name: t.Name, Role: t.Role, Projects: slices.Clone(t.Projects), Allow: slices.Clone(t.Allow),
		CreatedAt: time.UnixMilli(int64(t.Stamp.Major)).UTC(), ExpiresAt: record.TimeOrNil(t.ExpiresAt), Expired: t.Expired(now),
	}
}

// TokensOfWorld lists the tokens by name.
func TokensOfWorld(w *world.World) []api.Token {
	out := []api.Token{}
	for _, name := range slices.Sorted(maps.Keys(w.Index.Tokens)) {
		if t := w.Index.Tokens[name]; !t.Removed {
			out = append(out, showOfTokenRecord(t, w.Now))
		}
	}
	return out
}

// TokenOf returns the token with that hash. It returns false if there is none that works now.
func (c *Core) TokenOf(hash [32]byte, now time.Time) (api.Token, bool) {
	text := hex.EncodeToString(hash[:])
	for _, t := range c.index.Tokens {
		if t.Hash == text && !t.Removed && !t.Expired(now) {
			return showOfTokenRecord(t, now), true
		}
	}
	return api.Token{}, false
}

// CreateToken returns the record of a new token with that hash.
func (e *Editor) CreateToken(r api.TokenRequest, hash [32]byte, now time.Time) (*gossip.Record, error) {
	if err := e.NotReady; err != nil {
		return nil, err
	}
	if err := e.mayCreate(); err != nil {
		return nil, err
	}
	old := e.Index.Tokens[r.Name]
	if old != nil && !old.Removed && !old.Expired(now) {
		return nil, api.Errorf(api.TokenExists, "there is a token %s", r.Name).WithHint(reason.TryOtherToken, r.Name)
	}
	if count := len(TokensOfWorld(e.World(now))); count >= api.MaxTokens {
		return nil, api.Errorf(api.TableFull, "there are %d tokens already (at most %d)", count, api.MaxTokens).WithHint(reason.TryFewTokens)
	}
	t := &record.Token{Name: r.Name, Hash: hex.EncodeToString(hash[:]), Role: r.Role, Projects: r.Projects, Allow: r.Allow}
	if r.Expires > 0 {
		t.ExpiresAt = now.Add(time.Duration(r.Expires)).UTC()
	}
	t.Stamp = e.Writer.First(uint64(now.UnixMilli()))
	if old != nil {
		t.Stamp.Major = max(t.Stamp.Major, old.Stamp.Major+1)
	}
	rec, err := record.Encode(record.TokenPrefix+t.Name, t, t.Stamp, false, now)
	return &rec, err
}

// RemoveToken returns the record that removes a token.
func (e *Editor) RemoveToken(name string, now time.Time) (*gossip.Record, error) {
	if err := e.NotReady; err != nil {
		return nil, err
	}
	old := e.Index.Tokens[name]
	if old == nil || old.Removed {
		return nil, api.Errorf(api.TokenNotFound, "no token is named %.80q", name).WithHint(reason.TryTokens)
	}
	r, err := record.Encode(record.TokenPrefix+name, &record.Token{}, e.Writer.Last(old.Stamp), true, now)
	return &r, err
}
