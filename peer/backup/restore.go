package backup

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
)

// Restore makes a new cluster of b in the data directory at path, which must be empty or missing, and returns its id. If it fails,
// the directory is as it was.
func Restore(path string, b *Backup, now time.Time) (cluster string, _ *Report, err error) {
	before, err := namesIn(path)
	missing := errors.Is(err, fs.ErrNotExist)
	if err != nil && !missing {
		return "", nil, fmt.Errorf("cannot open data directory: %w (try sudo, or choose another with --data-dir)", err)
	}
	if len(before) > 0 {
		return "", nil, fmt.Errorf(
			"the data directory %s is not empty: choose another with --data-dir, or stop its agent and move the directory", path)
	}
	dir, err := identity.Open(path) // its lock keeps agents out
	if err != nil {
		return "", nil, err
	}
	defer func() { _ = dir.Close() }() // that only unlocks it
	if _, used, _ := dir.Secret(); used || !dir.Blank() {
		return "", nil, fmt.Errorf("an agent has just used the data directory %s: stop the agent and move the directory", path)
	}
	secret := identity.NewSecret()
	recs, report, err := Rebuild(b, Founder{Node: dir.ID, Seal: secret.Seal, Now: now})
	if err == nil {
		silent := logrus.New()
		silent.SetOutput(io.Discard)
		err = replica.WriteStore(dir.File(identity.Table), recs, silent)
	}
	if err == nil {
		err = dir.SetSecret(secret) // last: without it, an agent takes the rest for the remains of a failed join
	}
	if err != nil {
		return "", nil, errors.Join(err, undo(dir, missing))
	}
	return secret.ClusterID(), report, nil
}

// namesIn lists what a directory has, except for what each new file system has.
func namesIn(path string) (names []string, err error) {
	entries, err := os.ReadDir(path)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "lost+found" }), err
}

// undo removes what a failed restore has written, and the directory itself if the restore has made it.
func undo(dir *identity.Dir, made bool) error {
	names, err := namesIn(dir.Path)
	for _, name := range names {
		err = errors.Join(err, atomicfile.Wipe(dir.File(name)))
	}
	if made && err == nil {
		err = os.Remove(dir.Path)
	}
	return err
}
