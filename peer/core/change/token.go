package change

import (
	"encoding/hex"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// CreateToken returns the record of a new API token, given the token's SHA-256 hash. The name of a removed or expired token may be
// reused.
func (e *Editor) CreateToken(r api.TokenRequest, hash [32]byte, now time.Time) (*gossip.Record, error) {
	if err := e.NotReady; err != nil {
		return nil, err
	}
	if err := e.mayCreate(); err != nil {
		return nil, err
	}

	old := e.Index.Tokens[r.Name]
	if old != nil && !old.Removed && !old.Expired(now) {
		return nil, api.Errorf(api.TokenExists, "token %s already exists", r.Name).WithHint(reason.TryOtherToken, r.Name)
	}
	if count := len(status.Tokens(e.World(now))); count >= api.MaxTokens {
		return nil, api.Errorf(api.TableFull, "too many tokens: %d exist (limit %d)", count, api.MaxTokens).
			WithHint(reason.TryRemoveTokens)
	}

	t := &record.Token{Name: r.Name, Hash: hex.EncodeToString(hash[:]), Role: r.Role, Projects: r.Projects, Allow: r.Allow, Domains: r.Domains}
	if r.Expires > 0 {
		t.ExpiresAt = now.Add(time.Duration(r.Expires)).UTC()
	}
	t.Stamp = e.Writer.First(record.NextIncarnation(now.UnixMilli(), old))
	rec, err := t.Record(now)
	return &rec, err
}

// RemoveToken returns the tombstone of the named API token.
func (e *Editor) RemoveToken(name string, now time.Time) (*gossip.Record, error) {
	if err := e.NotReady; err != nil {
		return nil, err
	}

	old := e.Index.Tokens[name]
	if old == nil || old.Removed {
		return nil, api.Errorf(api.TokenNotFound, "token %.80q not found", name).WithHint(reason.TryTokens)
	}

	gone := record.Token{Name: name, Removed: true, Stamp: e.Writer.Removal(old.Stamp)}
	r, err := gone.Record(now)
	return &r, err
}
