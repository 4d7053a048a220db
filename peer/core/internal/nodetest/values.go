package nodetest

import (
	"crypto/ed25519"
	"encoding/json"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/change"
)

// Here and There are the ids of two nodes. The first one coordinates the job web.
const (
	Here  api.NodeID = "12D3KooWPjceQrSwdWXPyLLeABRXmuqt69Rg3sBYbU1Nft9HyQ6X"
	There api.NodeID = "12D3KooWH3uVF6wv47WnArKHk5p6cvgCJEb74UTmxztmQDc298L3"
)

// Names has the names of the nodes n1 to n4, by id.
var Names = map[api.NodeID]string{
	"12D3KooWD7TRo7fffbkX3mDo4k8Zb4TB6iAWeQMsMLq1bpBphcVM": "n1", "12D3KooWFGs2buYJCiarbP77yVH3aDQvyjFF1QD3EZsgADsibJ5Y": "n2",
	"12D3KooWMFLtMS1dpypLvh8DgzA5Uio7ffHZ8HJrrYkWssLESPYA": "n3", "12D3KooWCLTQ38tw8z7dUTrMnagc6Yrnd9zXKaQGdN9JmzUb9k26": "n4",
}

// ID returns the id of the node that has this name in [Names], or "".
func ID(name string) api.NodeID {
	for id, n := range Names {
		if n == name {
			return id
		}
	}
	return ""
}

// MountingJob returns job web, whose tasks write to a directory of their node.
func MountingJob() api.Job {
	spec := api.NewJob()
	spec.Name = "web"
	spec.Driver = "fake"
	spec.Image = "pg"
	spec.Volumes = []api.Volume{{Type: "bind", Source: "/srv", Target: "/data"}}
	return spec
}

// FormatOf returns the format that the record of a job names.
func FormatOf(t *testing.T, r gossip.Record) int {
	t.Helper()
	var v struct{ Format int }
	if err := json.Unmarshal(r.Value, &v); err != nil {
		t.Fatal(err)
	}
	return v.Format
}

// Replacing returns the change of the job web that edit makes.
func Replacing(edit func(*api.Job)) func(*core.Core) change.Change {
	return func(c *core.Core) change.Change {
		spec := c.Table.Job("web").Spec.Spec()
		edit(&spec)
		return change.Replace(spec, api.WriteOptions{})
	}
}

// NumberedID returns the id of a node. Numbers stand for keys.
func NumberedID(t testing.TB, i int) api.NodeID {
	t.Helper()
	seed := make([]byte, ed25519.SeedSize)
	seed[0], seed[1] = byte(i), byte(i>>8)
	key, err := crypto.UnmarshalEd25519PublicKey(ed25519.NewKeyFromSeed(seed).Public().(ed25519.PublicKey))
	if err != nil {
		t.Fatal(err)
	}
	id, err := peer.IDFromPublicKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return api.NodeID(id.String())
}

// CIFS returns a volume on a file server.
func CIFS(addr, password string) api.Volume {
	return api.Volume{Type: "volume", Source: "data", Target: "/data",
		Options: map[string]string{"type": "cifs", "device": "//nas/db", "o": "addr=" + addr + ",username=me,password=" + password}}
}
