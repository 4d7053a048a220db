// Package identity manages a node's data directory: its key, the secret of its cluster, and the name and address
// that it keeps between runs. All keys of the cluster are derived from the secret.
package identity

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
)

// ErrInUse is returned by Open for a directory that a live agent holds.
var ErrInUse = errors.New("data directory in use")

// These are files and directories of other packages in the data directory. Releases that do not know one leave it alone.
const (
	QuarantineDir = "aside"           // quarantined records, see replica.Quarantine
	Containers    = "containers.json" // which containers count as this node's
	Events        = "events"          // what has happened, see events.Journal
	LogCopies     = "output"          // the output of batch tasks, see package logcopy
	Replaced      = "generations"     // earlier versions of jobs, one file for each job
	Mounts        = "mounts.json"     // on which file systems the data of tasks are
	Requests      = "requests"        // the requests at domains, see package requestlog
	Services      = "services.json"   // the addresses of services
	Networks      = "networks.json"   // the networks of jobs, in an isolated cluster
	NetworkTest   = "network-test"    // whether the task network works, once it has ever worked
	Table         = "table.db"
	Peers         = "peers.json" // the peer book of package presence
)

// Dir is a node's data directory. It has the node's key, the cluster's secret, the table, and the
// logs of process tasks. Only one agent can use it at a time.
type Dir struct {
	Path string
	Key  crypto.PrivKey
	ID   api.NodeID
	lock *os.File

	checked bool // CheckTable has run
}

// Open opens a data directory, or makes one with a new key, and locks it until Close.
func Open(path string) (*Dir, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, fmt.Errorf("cannot open data directory: %w", err)
	}
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, fmt.Errorf("cannot create data directory: %w (choose another with --data-dir)", err)
	}
	d := &Dir{Path: path}
	d.lock, err = os.OpenFile(d.LockPath(), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("cannot open data directory: %w (choose another with --data-dir)", err)
	}
	if err := lockFile(d.lock); err != nil {
		_ = d.lock.Close()
		return nil, fmt.Errorf("%w: another agent is running in %s: stop that agent, or choose another directory with --data-dir", ErrInUse, path)
	}
	err = errors.Join(atomicfile.WipeTemporary(path), atomicfile.WipeTemporary(filepath.Join(path, QuarantineDir)))
	if _, missing := os.Lstat(d.File(Table)); errors.Is(missing, fs.ErrNotExist) {
		err = errors.Join(err, d.ShowTable()) // the agent has crashed after HideTable
	}
	if err == nil {
		err = d.loadKey()
	}
	if err != nil {
		_ = d.lock.Close()
		return nil, err
	}
	return d, nil
}

// lockFile locks f. It tries for a moment, since another agent may just be testing whether the lock
// is free.
func lockFile(f *os.File) (err error) {
	for range 5 {
		if err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err == nil {
			return nil
		}
		<-time.After(20 * time.Millisecond)
	}
	return err
}

// Close unlocks the directory for the next agent.
func (d *Dir) Close() error { return d.lock.Close() }

// LockPath returns the path of the file that an agent keeps locked while it runs.
func (d *Dir) LockPath() string { return d.File("lock") }

// File returns the path of a file in the directory.
func (d *Dir) File(name string) string { return filepath.Join(d.Path, name) }

func (d *Dir) loadKey() error {
	path := d.File("key")
	b, err := os.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		d.Key, _, err = crypto.GenerateEd25519Key(rand.Reader)
		if err != nil {
			return fmt.Errorf("cannot generate a key: %w", err)
		}
		b, err = crypto.MarshalPrivateKey(d.Key)
		if err != nil {
			return fmt.Errorf("cannot generate a key: %w", err)
		}
		if err := atomicfile.Save(path, b); err != nil {
			return fmt.Errorf("cannot store the key: %w", err)
		}
	case err != nil:
		return fmt.Errorf("cannot read the key: %w", err)
	default:
		d.Key, err = crypto.UnmarshalPrivateKey(b)
		if err != nil {
			return fmt.Errorf("cannot read the key %s: %w (restore the file, or move the whole data directory aside to start as a new node)",
				path, err)
		}
	}
	id, err := peer.IDFromPrivateKey(d.Key)
	if err != nil {
		return fmt.Errorf("cannot read the key: %w", err)
	}
	d.ID = api.NodeID(id.String())
	return nil
}

// ReadID returns the node ID of the data directory dir without locking it. The error wraps [fs.ErrNotExist] if no agent has run there.
func ReadID(dir string) (api.NodeID, error) {
	b, err := os.ReadFile(filepath.Join(dir, "key"))
	if err != nil {
		return "", err
	}
	key, err := crypto.UnmarshalPrivateKey(b)
	if err != nil {
		return "", fmt.Errorf("cannot read the key in %s: %w", dir, err)
	}
	id, err := peer.IDFromPrivateKey(key)
	return api.NodeID(id.String()), err
}

// ReadSecret reads the secret in the data directory dir without locking it.
func ReadSecret(dir string) (s Secret, ok bool, err error) {
	path := filepath.Join(dir, "secret")
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return s, false, nil
	}
	if err != nil {
		return s, false, fmt.Errorf("cannot read the cluster's secret: %w", err)
	}
	s, err = ParseToken(strings.TrimSpace(string(b)))
	if err != nil {
		return s, false, fmt.Errorf("cannot read the cluster's secret from %s: %w", path, err)
	}
	return s, true, nil
}

// SetSecret makes the directory belong to the cluster of s. An earlier secret of the same cluster is kept, see
// [Dir.EarlierSecrets].
func (d *Dir) SetSecret(s Secret) error {
	if err := d.keepEarlier(s); err != nil {
		return err
	}
	if err := atomicfile.Save(d.File("secret"), []byte(s.Token()+"\n")); err != nil {
		return fmt.Errorf("cannot store the cluster's secret: %w", err)
	}
	return nil
}

// Blank reports whether no agent has run here since the directory was made, or since Forget.
func (d *Dir) Blank() bool {
	return !slices.ContainsFunc([]string{Table, Peers, TableLost}, d.has)
}

// Unbound reports whether the directory can join another cluster without losing anything: its own never had
// another node, or a job. No agent may be running here.
func (d *Dir) Unbound(log logrus.FieldLogger) bool {
	if d.Blank() {
		return true
	}
	if d.has(TableLost) || !presence.BookEmpty(d.File(Peers)) {
		return false
	}
	store, recs, _, err := replica.OpenStore(d.File(Table), log)
	if err != nil {
		return false // the agent reports the error when it opens the table
	}
	defer func() { _ = store.Close() }() // nothing was written
	return !slices.ContainsFunc(recs, func(r gossip.Record) bool { return r.Key != record.MemberKey(d.ID) && r.Key != record.IsolationKey })
}

// LockFree reports whether no living agent holds the lock file at path, which a container names in
// its labels. Anything but a regular file is no lock, and to open it could block or do worse.
func LockFree(path string) bool {
	if !filepath.IsAbs(path) {
		return false
	}
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return true
	}
	if err != nil || !info.Mode().IsRegular() {
		return false
	}
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // it may be another file by now
	if err != nil {
		return false
	}
	defer f.Close()
	// Closing the file unlocks it.
	return syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) == nil
}

// CheckWhole returns an error if the directory says that its table may lack records of the cluster. It needs no lock.
func (d *Dir) CheckWhole() error {
	switch {
	case d.has(TableLost):
		return fmt.Errorf(
			"the cluster state on this node was damaged or lost, and has not been recovered from another node (%s)", d.File(TableLost))
	case d.has(formerTable):
		return fmt.Errorf("this node has not synced the cluster state since the cluster secret was rotated (%s)", d.File(formerTable))
	case d.has(cloneFile):
		return fmt.Errorf("this host is a clone, so its cluster state is not kept up to date (%s)", d.File(cloneFile))
	}
	return nil
}
