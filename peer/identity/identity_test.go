package identity_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"
	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/identity"
)

const tokenAlphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

func drawSecret(t *rapid.T) (s identity.Secret) {
	copy(s.Key[:], rapid.SliceOfN(rapid.Byte(), len(s.Key), len(s.Key)).Draw(t, "secret"))
	if rapid.Bool().Draw(t, "changed") {
		copy(s.Cluster[:], rapid.SliceOfN(rapid.ByteMin(1), len(s.Cluster), len(s.Cluster)).Draw(t, "cluster"))
	}
	return s
}

func TestTokens(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawSecret(t)
		token := s.Token()
		if got, err := identity.ParseToken(token); err != nil || got != s {
			t.Fatalf("ParseToken(%s) = %x, %v, want %x", token, got, err, s)
		}
		// One character of the token is wrong, missing or doubled, or the token is cut short.
		const prefix = len("orch-join-1-")
		at := rapid.IntRange(prefix, len(token)-1).Draw(t, "at")
		other := rapid.SampledFrom([]byte(tokenAlphabet)).Filter(func(b byte) bool { return b != token[at] }).Draw(t, "other")
		for what, typo := range map[string]string{
			"wrong":     token[:at] + string(other) + token[at+1:],
			"left out":  token[:at] + token[at+1:],
			"twice":     token[:at] + string(token[at]) + token[at:],
			"truncated": token[:at],
		} {
			if _, err := identity.ParseToken(typo); err == nil {
				t.Fatalf("a token with a character %s is accepted: %s for %s", what, typo, token)
			} else if strings.Contains(err.Error(), token[prefix:prefix+8]) {
				t.Fatalf("the error contains a part of the secret: %v", err)
			}
		}
		if i := rapid.IntRange(prefix, len(token)-2).Draw(t, "swapped"); token[i] != token[i+1] {
			swapped := token[:i] + string([]byte{token[i+1], token[i]}) + token[i+2:]
			if _, err := identity.ParseToken(swapped); err == nil {
				t.Fatalf("a token with two characters swapped is accepted: %s for %s", swapped, token)
			}
		}
	})
}

// The token of a changed secret ends with two bits that stand for nothing.
func TestTokenWithWrongEnd(t *testing.T) {
	token := identity.Secret{Key: [32]byte{1}, Cluster: [5]byte{2}}.Token()
	typo := token[:len(token)-1] + string(token[len(token)-1]+1)
	if _, err := identity.ParseToken(typo); err == nil || !strings.Contains(err.Error(), "mistyped") {
		t.Errorf("%s for %s: got %v, want that it is mistyped", typo, token, err)
	}
}

func TestTokenCutShort(t *testing.T) {
	for _, token := range []string{identity.NewSecret().Token(), identity.NewSecret().Next().Token()} {
		for n := len(identity.JoinPrefix); n < len(token); n++ {
			if _, err := identity.ParseToken(token[:n]); err == nil || !strings.Contains(err.Error(), "incomplete") {
				t.Errorf("%d of %d characters: got %v, want that the token is incomplete", n, len(token), err)
			}
		}
	}
}

func TestHostileTokens(t *testing.T) {
	good := identity.NewSecret().Token()
	for _, token := range []string{"", "x", "orch-join-1-", "orch-join-2-" + good[12:], "ORCH-JOIN-1-" + good[12:],
		good + "=", good + "A", good[12:], strings.Repeat("orch-join-1-", 2) + good[12:], "orch-join-1-" + strings.Repeat("A", 1<<16)} {
		_, err := identity.ParseToken(token)
		if err == nil {
			t.Errorf("ParseToken(%.60q) succeeded, want an error", token)
		} else if !strings.Contains(err.Error(), "join token") || len(err.Error()) > 200 {
			t.Errorf("%.60q: the error does not say what is wrong: %v", token, err)
		}
	}
}

// FuzzParseToken checks that each secret has exactly one valid token. Only line breaks in it do not
// matter, since mail programs and terminals add them.
func FuzzParseToken(f *testing.F) {
	good := identity.Secret{Key: [32]byte{1, 2, 3}}.Token()
	for _, token := range []string{good, good[:30] + "\r\n" + good[30:], good[:30] + "x" + good[31:],
		good + "=", good[:59], "orch-join-1-", "orch-join-2-" + good[12:]} {
		f.Add(token)
	}
	f.Fuzz(func(t *testing.T, token string) {
		s, err := identity.ParseToken(token)
		if err != nil {
			if !strings.Contains(err.Error(), "join token") || len(err.Error()) > 200 {
				t.Errorf("%.80q: the error does not say what is wrong: %v", token, err)
			}
			return
		}
		if got, want := s.Token(), strings.NewReplacer("\r", "", "\n", "").Replace(token); got != want {
			t.Errorf("%q is accepted as the token %q", token, got)
		}
	})
}

func TestDerivedKeys(t *testing.T) {
	if a, b := identity.NewSecret(), identity.NewSecret(); a == b {
		t.Fatal("two new secrets are the same")
	}
	rapid.Check(t, func(t *rapid.T) {
		s, other := drawSecret(t), drawSecret(t)
		keys := func(s identity.Secret) map[string][]byte {
			return map[string][]byte{
				"gossip key": s.GossipKey(), "network key": s.NetworkKey(), "api token": []byte(s.APIToken()),
				"cluster id": []byte(s.ClusterID()),
			}
		}
		mine, theirs := keys(s), keys(other)
		if len(mine["gossip key"]) != 32 || len(mine["network key"]) != 32 || bytes.Equal(mine["gossip key"], mine["network key"]) {
			t.Fatalf("got the keys %x and %x, want two different ones of 32 bytes", mine["gossip key"], mine["network key"])
		}
		for what, key := range mine {
			if s != other && bytes.Equal(key, theirs[what]) {
				t.Fatalf("two secrets have the same %s", what)
			}
			for i := 0; i+8 <= len(s.Key); i++ {
				part := s.Key[i : i+8]
				if zero := make([]byte, 8); bytes.Equal(part, zero) {
					continue // zeros can occur in a key by chance
				}
				for _, form := range []string{string(part), hex.EncodeToString(part), base64.RawURLEncoding.EncodeToString(part)} {
					if bytes.Contains(key, []byte(form)) {
						t.Fatalf("the %s contains bytes %d to %d of the secret", what, i, i+7)
					}
				}
			}
		}
	})
	// The derived keys must never change, or a new release could not join its old cluster.
	var s identity.Secret
	for i := range s.Key {
		s.Key[i] = byte(i)
	}
	for what, pair := range map[string][2]string{
		"token":       {s.Token(), "orch-join-1-AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh9jDc0p"},
		"gossip key":  {hex.EncodeToString(s.GossipKey()), "b63898bae079e2ca8a7afa8e26df1068dfa8e1051b53d7faf2462552fb0f6485"},
		"network key": {hex.EncodeToString(s.NetworkKey()), "11b1acdb261c468a3b2d226212d25415da8887844e5565bc8a64b86320e13c1c"},
		"api token":   {s.APIToken(), "orch-api-1-222ca09edc94ad08029d04f95043f40486dc955a5a545612"},
		"cluster id":  {s.ClusterID(), "claqtedb"},
	} {
		if pair[0] != pair[1] {
			t.Errorf("%s of a known secret: got %s, want %s", what, pair[0], pair[1])
		}
	}
}

func openDir(t *testing.T, path string) *identity.Dir {
	t.Helper()
	d, err := identity.Open(path)
	testkit.Must(t, err)
	t.Cleanup(func() { _ = d.Close() }) // some tests have closed it already
	return d
}

// writeTable writes to the table in a directory, as an agent would.
func writeTable(t *testing.T, d *identity.Dir, b replica.Batch) {
	t.Helper()
	store, _, _, err := replica.OpenStore(filepath.Join(d.Path, "table.db"), testLog(t))
	testkit.Must(t, err)
	written := store.Commit(b)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	// Run writes what was committed, even though ctx has ended.
	testkit.Must(t, errors.Join(store.Run(ctx), written(t.Context()), store.Close()))
}

func TestDir(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a", "b")
	d := openDir(t, path)
	if d.ID == "" || d.Path != path || d.LockPath() != filepath.Join(path, "lock") {
		t.Errorf("a new directory is %+v", d)
	}
	if info, err := os.Stat(path); err != nil || info.Mode() != fs.ModeDir|0o700 {
		t.Errorf("got mode %v, %v, want 0700", info.Mode(), err)
	}
	if _, err := identity.Open(path); !errors.Is(err, identity.ErrInUse) {
		t.Errorf("second open: got %v, want ErrDirInUse", err)
	} else if s := err.Error(); !strings.Contains(s, path) || !strings.Contains(s, "--data-dir") {
		t.Errorf("second open: got the error %q, want one with the path and a way out", s)
	}
	other := openDir(t, filepath.Join(t.TempDir(), "other"))
	if other.ID == d.ID {
		t.Errorf("two new directories have the same id %s", d.ID)
	}
	testkit.Must(t, d.Close())
	if again := openDir(t, path); again.ID != d.ID || !again.Key.Equals(d.Key) {
		t.Errorf("after a restart the node is %s, was %s", again.ID, d.ID)
	}
}

func TestBlankDir(t *testing.T) {
	d := openDir(t, t.TempDir())
	if !d.Blank() {
		t.Error("a new directory is not blank")
	}
	for _, name := range []string{"table.db", "peers.json"} {
		testkit.Write(t, filepath.Join(d.Path, name), "")
		if d.Blank() {
			t.Errorf("a directory with %s is blank", name)
		}
		if err := d.Forget(); err != nil || !d.Blank() {
			t.Errorf("after Forget the directory is not blank (%v)", err)
		}
	}
}

// A node that has left its cluster keeps its key, and no job, not even half a file that a crash has left.
func TestForget(t *testing.T) {
	d := openDir(t, t.TempDir())
	for _, name := range []string{"table.db", "secret", "mounts.json", "generations/web.json",
		"aside/aside-1.json", "aside/.new-1", "tasks/web.1.0.1/stdout.log"} {
		path := filepath.Join(d.Path, name)
		testkit.Must(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte("hunter2"), 0o600)))
	}
	testkit.Must(t, d.Forget())
	left, err := filepath.Glob(filepath.Join(d.Path, "*"))
	if want := []string{filepath.Join(d.Path, "key"), d.LockPath()}; err != nil || !slices.Equal(left, want) {
		t.Errorf("after Forget there are %q (%v), want %q", left, err, want)
	}
}

func TestUnboundDir(t *testing.T) {
	other := openDir(t, t.TempDir())
	for name, tt := range map[string]struct {
		keys []string
		want bool
	}{
		"nothing":                 {nil, true},
		"the node alone":          {[]string{"m/self"}, true},
		"another node, even gone": {[]string{"m/self", "m/" + string(other.ID)}, false},
		"a job, even removed":     {[]string{"m/self", "j/web"}, false},
	} {
		d, log := openDir(t, t.TempDir()), logrus.New()
		var b replica.Batch
		for _, key := range tt.keys {
			key = strings.Replace(key, "self", string(d.ID), 1)
			b.Put = append(b.Put, gossip.Record{Key: key, Stamp: gossip.Stamp{Major: 1, Minor: 1, Writer: "w"}, Removed: true})
		}
		writeTable(t, d, b)
		if got := d.Unbound(log); got != tt.want {
			t.Errorf("%s: unbound is %v, want %v", name, got, tt.want)
		}
		for book, want := range map[string]bool{
			`{"version":1,"peers":{}}`: tt.want,
			`{"version":1,"peers":{"` + string(other.ID) + `":{"addr":"10.0.0.1:7071","seen":"2026-01-01T00:00:00Z"}}}`: false,
		} {
			testkit.Write(t, filepath.Join(d.Path, "peers.json"), book)
			if got := d.Unbound(log); got != want {
				t.Errorf("%s, with the peers %s: unbound is %v, want %v", name, book, got, want)
			}
		}
	}
}

func TestDirSecret(t *testing.T) {
	path := t.TempDir()
	if s, ok, err := identity.ReadSecret(path); ok || err != nil || s != (identity.Secret{}) {
		t.Errorf("blank directory: got %v, %v, want none", ok, err)
	}
	if _, ok, err := identity.ReadSecret(filepath.Join(path, "nowhere")); ok || err != nil {
		t.Errorf("no directory: got %v, %v, want none", ok, err)
	}
	d := openDir(t, path)
	secret := identity.NewSecret()
	for range 2 { // the second call replaces the file
		testkit.Must(t, d.SetSecret(secret))
	}
	if got, ok, err := d.Secret(); got != secret || !ok || err != nil {
		t.Errorf("got %x, %v, %v, want %x", got, ok, err, secret)
	}
	if got, ok, err := identity.ReadSecret(path); got != secret || !ok || err != nil { // while d is locked
		t.Errorf("without the lock: got %x, %v, %v, want %x", got, ok, err, secret)
	}
	entries, err := os.ReadDir(path)
	testkit.Must(t, err)
	if len(entries) != 3 { // lock, key, secret
		t.Errorf("the directory has %v, want only lock, key and secret", entries)
	}
	for _, e := range entries {
		if info, err := e.Info(); err != nil || info.Mode() != 0o600 {
			t.Errorf("%s: mode %v, %v, want 0600", e.Name(), info.Mode(), err)
		}
	}
	testkit.Write(t, filepath.Join(path, "secret"), secret.Token()[:40])
	if _, ok, err := identity.ReadSecret(path); ok || err == nil || !strings.Contains(err.Error(), filepath.Join(path, "secret")) {
		t.Errorf("damaged secret: got %v, %v, want an error that names the file", ok, err)
	}
}

func TestCorruptKey(t *testing.T) {
	good := t.TempDir()
	testkit.Must(t, openDir(t, good).Close())
	key := testkit.Read(t, filepath.Join(good, "key"))
	for what, b := range map[string]string{"empty": "", "text": "not a key", "truncated": key[:len(key)/2],
		"zeros": strings.Repeat("\x00", len(key))} {
		t.Run(what, func(t *testing.T) {
			path := t.TempDir()
			file := filepath.Join(path, "key")
			testkit.Write(t, file, b)
			_, err := identity.Open(path)
			if err == nil || errors.Is(err, identity.ErrInUse) || !strings.Contains(err.Error(), file) ||
				!strings.Contains(err.Error(), "restore the file") {
				t.Errorf("got %v, want an error that names the file and says what to do", err)
			}
			if left, err := os.ReadFile(file); err != nil || string(left) != b {
				t.Errorf("the damaged key was changed: %x, %v", left, err)
			}
			testkit.Write(t, file, key) // restored
			openDir(t, path)            // the failed attempt must not have kept the lock
		})
	}
}

func TestDirThatCannotBe(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	testkit.Write(t, file, "")
	if _, err := identity.Open(file); err == nil || !strings.Contains(err.Error(), "--data-dir") {
		t.Errorf("a file as data directory: got %v, want an error that says what to do", err)
	}
}

// Each data directory has its own proof key, which stays the same when the node leaves its cluster.
func TestReadProofKey(t *testing.T) {
	keys := map[string]bool{}
	for range 2 {
		path := t.TempDir()
		if _, _, err := identity.ReadProofKey(path); err == nil {
			t.Error("reading the key of an empty directory succeeded, want an error")
		}
		for range 2 {
			d := openDir(t, path)
			key, owner, err := identity.ReadProofKey(path)
			if err != nil || len(key) != 32 || owner != os.Getuid() {
				t.Errorf("got %d bytes of user %d, %v, want 32 of user %d", len(key), owner, err, os.Getuid())
			}
			keys[string(key)] = true
			testkit.Must(t, errors.Join(d.Forget(), d.Close()))
		}
	}
	if len(keys) != 2 {
		t.Errorf("two directories have %d keys between them, want 2", len(keys))
	}
}
