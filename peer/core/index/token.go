package index

import (
	"fmt"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// applyToken takes in the record of an API token, and reports whether it is newer than the one before. A record that cannot be
// read replaces the version before all the same, since that may allow what the new one forbids. The token does not work then.
func (x *Index) applyToken(r gossip.Record) (changed bool, err error) {
	t := &record.Token{Name: strings.TrimPrefix(r.Key, record.TokenPrefix), Stamp: r.Stamp, Removed: r.Removed, By: record.SignerOf(r)}
	if !api.ValidTokenName(t.Name) {
		return false, fmt.Errorf("%.80q is not the key of a token", r.Key)
	}
	if old := x.Tokens[t.Name]; old != nil && old.Stamp.Compare(t.Stamp) >= 0 {
		return false, nil
	}
	if !r.Removed {
		read := *t
		if err = wire.Unmarshal(r.Value, &read); err == nil {
			t = &read
		}
	}
	Own(x.Owned, &x.Tokens)[t.Name] = t
	return true, err
}
