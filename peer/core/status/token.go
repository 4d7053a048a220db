package status

import (
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Token returns the token as users see it.
func Token(t *record.Token, now time.Time) api.Token {
	return api.Token{
		Name: t.Name, Role: t.Role, Projects: slices.Clone(t.Projects), Allow: slices.Clone(t.Allow),
		CreatedAt: time.UnixMilli(int64(t.Stamp.Major)).UTC(), ExpiresAt: record.TimeOrNil(t.ExpiresAt), Expired: t.Expired(now),
	}
}

// Tokens lists the tokens by name.
func Tokens(w *world.World) []api.Token {
	out := []api.Token{}
	for _, name := range slices.Sorted(maps.Keys(w.Index.Tokens)) {
		if t := w.Index.Tokens[name]; !t.Removed {
			out = append(out, Token(t, w.Now))
		}
	}
	return out
}
