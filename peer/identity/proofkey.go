package identity

import (
	"crypto/hkdf"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/libp2p/go-libp2p/core/crypto"
)

// ReadProofKey returns the proof key of the data directory dir, and the uid of the owner of its key
// file. An agent proves with the proof key that it runs on that directory, to programs that can
// read the directory too. The proof key is derived from the node's key, which cannot be computed
// from it. ReadProofKey does not lock the directory.
func ReadProofKey(dir string) (proof []byte, owner int, err error) {
	path := filepath.Join(dir, "key")
	info, err := os.Stat(path)
	if err != nil {
		return nil, 0, err
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, 0, err
	}
	key, err := crypto.UnmarshalPrivateKey(b)
	if err != nil {
		return nil, 0, fmt.Errorf("cannot read the key %s: %w", path, err)
	}
	raw, err := key.Raw()
	if err != nil {
		return nil, 0, fmt.Errorf("cannot read the key %s: %w", path, err)
	}
	proof, err = hkdf.Key(sha256.New, raw, nil, "orch proof", 32)
	return proof, int(info.Sys().(*syscall.Stat_t).Uid), err
}
