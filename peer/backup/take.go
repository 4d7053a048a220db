package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/identity"
)

// Take returns a backup of the cluster of the data directory at path, in which an agent may be running. It changes nothing there. It
// fails if the table may lack what the cluster has. Synced is when the node last compared its table with another member's, or zero if
// it is the only one or that is not known.
func Take(ctx context.Context, path, release string, now time.Time) (b *Backup, synced time.Time, err error) {
	dir := &identity.Dir{Path: path}
	before, err := tokensOf(dir)
	if err != nil {
		return nil, synced, err
	}
	if err := dir.CheckWhole(); err != nil {
		return nil, synced, fmt.Errorf("%w: create the backup on another node", err)
	}
	recs, meta, err := replica.ReadStore(ctx, filepath.Join(path, identity.Table))
	switch {
	case errors.Is(err, replica.ErrBusy):
		return nil, synced, fmt.Errorf("%w: stop the agent, and back up with --force; its tasks keep running", err)
	case errors.Is(err, replica.ErrCorrupt), errors.Is(err, fs.ErrNotExist):
		return nil, synced, fmt.Errorf("the cluster state on this node is lost (%w): create the backup on another node", err)
	case err != nil:
		return nil, synced, err
	}
	after, err := tokensOf(dir) // the secret may have been rotated meanwhile
	if err != nil {
		return nil, synced, err
	}
	members := countMembers(recs)
	switch {
	case members == 0:
		return nil, synced, errors.New(
			"this node has not synced the cluster state yet: wait until the node is ready, or use another node; to check, run: orch nodes")
	case members > 1 && meta.LastSync > 0: // an agent stores that only now and then
		synced = time.UnixMilli(meta.LastSync)
	}
	for _, token := range before {
		if !slices.Contains(after, token) {
			after = append(after, token)
		}
	}
	b = &Backup{Time: now.UTC().Truncate(time.Second), Release: release, Tokens: after, Records: recs, Floor: &meta.Floor}
	if slices.ContainsFunc(b.keys(), func(key identity.Secret) bool { return key.ClusterID() != b.Cluster() }) {
		return nil, synced, errors.New("this node switched to another cluster during the backup: try again")
	}
	return b, synced, nil
}

// tokensOf returns the cluster's join token, and then the earlier ones and the next one that the directory has during a rotation.
func tokensOf(dir *identity.Dir) ([]string, error) {
	secret, member, err := dir.Secret()
	if errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("%w: only the agent's user can read this file; try sudo", err)
	}
	if err != nil {
		return nil, err
	}
	if !member { // a node that joins stores the secret only once it has synced
		return nil, fmt.Errorf("no cluster found in %s, or the node has not joined yet; to use another directory, pass --data-dir", dir.Path)
	}
	others, err := dir.EarlierSecrets()
	if next, _, ok := dir.NextSecret(); ok {
		others = append(others, next)
	}
	tokens := []string{secret.Token()}
	for _, other := range others {
		tokens = append(tokens, other.Token())
	}
	return tokens, err
}

// HasSeveralNodes reports whether the cluster had other members than the node that took the backup.
func (b *Backup) HasSeveralNodes() bool { return countMembers(b.Records) > 1 }

func countMembers(recs []gossip.Record) (n int) {
	for _, r := range recs {
		if strings.HasPrefix(r.Key, record.MemberPrefix) && !r.Removed {
			n++
		}
	}
	return n
}
