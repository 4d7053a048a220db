package p2p

import (
	"crypto/rand"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
)

// NewDataKey returns a new key for a node's data host: a second libp2p host that only carries bulk traffic, such
// as connections between tasks. Its key type differs from that of nodes, so that every node can tell from the ID
// alone that this host is not a member.
func NewDataKey() (crypto.PrivKey, error) {
	key, _, err := crypto.GenerateSecp256k1Key(rand.Reader)
	return key, err
}

// IsData reports whether id belongs to a host with a key of [NewDataKey].
func IsData(id peer.ID) bool {
	key, err := id.ExtractPublicKey()
	return err == nil && key.Type() == crypto.Secp256k1
}

// isDataConn reports whether one end of c is a data host.
func isDataConn(c network.ConnSecurity) bool { return IsData(c.LocalPeer()) || IsData(c.RemotePeer()) }
