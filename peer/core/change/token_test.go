package change_test

import (
	"crypto/sha256"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/status"
)

func TestTokens(t *testing.T) {
	s := nodetest.New(t)
	hash := sha256.Sum256([]byte("a"))
	add := func(name string, expires time.Duration, hash [32]byte) error {
		r, err := s.Editor().CreateToken(api.TokenRequest{Name: name, Role: api.ReadRole, Expires: api.Duration(expires)}, hash, s.Now)
		s.MustTake(r)
		return err
	}
	if err := add("ci", time.Hour, hash); err != nil {
		t.Fatal(err)
	}
	if got, ok := s.Table.TokenOf(hash, s.Now); !ok || got.Name != "ci" || got.Role != api.ReadRole {
		t.Errorf("the new token is %+v, %v; want ci, which may read", got, ok)
	}
	if _, ok := s.Table.TokenOf(sha256.Sum256([]byte("b")), s.Now); ok {
		t.Error("another value is taken for a token")
	}
	if got := api.CodeOf(add("ci", 0, hash)); got != api.TokenExists {
		t.Errorf("a second token of that name: %q, want %q", got, api.TokenExists)
	}

	s.Now = s.Now.Add(time.Hour)
	if _, ok := s.Table.TokenOf(hash, s.Now); ok {
		t.Error("the token works although it has expired")
	}
	if all := status.Tokens(s.World(s.Now)); len(all) != 1 || !all[0].Expired {
		t.Errorf("the tokens are %+v, want ci, which has expired", all)
	}
	next := sha256.Sum256([]byte("c"))
	if err := add("ci", 0, next); err != nil {
		t.Errorf("an expired token cannot be replaced: %v", err)
	}
	if _, ok := s.Table.TokenOf(next, s.Now.AddDate(10, 0, 0)); !ok {
		t.Error("a token without a term does not work for ever")
	}

	r, err := s.Editor().RemoveToken("ci", s.Now)
	if err != nil {
		t.Fatal(err)
	}
	s.MustTake(r)
	if _, ok := s.Table.TokenOf(next, s.Now); ok || len(status.Tokens(s.World(s.Now))) != 0 {
		t.Error("the token is still there after its removal")
	}
	if _, err := s.Editor().RemoveToken("ci", s.Now); api.CodeOf(err) != api.TokenNotFound {
		t.Errorf("a second removal: %v, want %s", err, api.TokenNotFound)
	}
}

// A record that this release cannot read makes the token useless: the version before may allow more than the present one.
func TestUnreadableToken(t *testing.T) {
	s := nodetest.New(t)
	hash := sha256.Sum256([]byte("a"))
	r, err := s.Editor().CreateToken(api.TokenRequest{Name: "ci", Role: api.AdminRole}, hash, s.Now)
	if err != nil {
		t.Fatal(err)
	}
	s.MustTake(r)
	later := *r
	later.Stamp.Minor++
	later.Value = []byte(`{"role":["of a later release"]}`)
	s.MustTake(&later)
	if _, ok := s.Table.TokenOf(hash, s.Now); ok {
		t.Error("the token works by its earlier record")
	}
}

func TestHistoryNamesTheToken(t *testing.T) {
	s := nodetest.New(t)
	nodetest.Create(t, s.Core, s.Replica, jobOf("shop", "shop-web"), s.Now)
	for replicas, token := range []string{"ci", "", "boss", "ci"} {
		ch := change.Scale("shop-web", replicas+2, api.WriteOptions{Key: string(rune('a' + replicas))})
		ch.By = &api.Token{Name: token, Role: api.AdminRole}
		nodetest.Put(t, s.Core, s.Replica, ch, s.Now)
	}
	var got []string
	for _, g := range status.History(s.World(s.Now), s.Table.Job("shop-web")) {
		got = append(got, g.Token)
	}
	if want := []string{"ci", "boss", "", "ci", ""}; !slices.Equal(got, want) {
		t.Errorf("the tokens of the generations are %q, want %q", got, want)
	}
	if keys := len(s.Table.Job("shop-web").Keys); keys != 5 {
		t.Errorf("the record has %d entries, want one for each of the 4 keys, and one for the token", keys)
	}
}
