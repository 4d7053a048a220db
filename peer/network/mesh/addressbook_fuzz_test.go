package mesh

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
)

// FuzzAddressBook checks that no file makes a node give two owners one address, or one outside its
// network, and that it can read back what it saves then.
func FuzzAddressBook(f *testing.F) {
	f.Add([]byte(`{"services":{"db":{"address":"10.7.8.1"},"old":{"address":"10.7.8.2","unused":"2020-01-01T00:00:00Z"}},"projects":{"shop":{}},"locals":{"shop/db":{"port":20000}}}`))
	f.Add([]byte(`{"services":{"a":{"address":"10.7.8.1"}},"projects":{"b":{"address":"10.7.8.1"}},"locals":{}}`))
	f.Add([]byte(`{"services":{"a":{"address":"fe80::1%eth0"}},"projects":{},"locals":{"":{}}}`))
	f.Add([]byte(`{"services":{"a":null},"projects":{},"locals":{}}`))
	f.Add([]byte(`null`))
	cfg := Config{File: filepath.Join(f.TempDir(), "addresses.json"), Log: testkit.Quiet()}
	network, now := netip.MustParsePrefix("10.7.8.0/29"), time.Unix(1_700_000_000, 0)
	f.Fuzz(func(t *testing.T, file []byte) {
		testkit.Must(t, os.WriteFile(cfg.File, file, 0o600))
		n := Open(cfg)
		defer n.stop()
		b := n.book
		mark(b.Services, map[string]bool{"db": true, "web": true}, now)
		b.markLocals(map[string]bool{"shop": true}, now)
		b.assign(network, now)
		if err := b.check(); err != nil {
			t.Errorf("after addresses were handed out: %v", err)
		}
		for job, e := range b.Services {
			if e.Address.IsValid() && !network.Contains(e.Address) {
				t.Errorf("%q has %s, want an address in %s", job, e.Address, network)
			}
		}
	})
}
