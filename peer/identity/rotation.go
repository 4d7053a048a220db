package identity

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
)

// Files in a data directory that serve the rotation of the cluster's secret.
const (
	earlierSecretsFile = "secret.earlier" // tokens of earlier secrets of the cluster, one a line
	nextSecretFile     = "secret.next"    // a nextSecret as JSON
	formerTable        = "table.former"   // what HideTable has moved away
)

// EarlierSecrets returns the cluster's secrets from before a rotation, the latest first. The node needs them until
// all that was encrypted with them is encrypted with the current one.
func (d *Dir) EarlierSecrets() (out []Secret, err error) {
	b, err := os.ReadFile(d.File(earlierSecretsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for line := range strings.Lines(string(b)) {
		s, failed := ParseToken(strings.TrimSpace(line))
		if failed != nil {
			return out, fmt.Errorf("cannot read the cluster's earlier secrets: %w", failed)
		}
		out = append(out, s)
	}
	return out, err
}

// keepEarlier adds the current secret to the earlier ones, if next replaces it within the same cluster.
func (d *Dir) keepEarlier(next Secret) error {
	now, ok, err := d.Secret()
	if err != nil || !ok || now == next || now.ClusterID() != next.ClusterID() {
		return nil //nolint:nilerr // a secret that cannot be read is replaced
	}
	all, err := d.EarlierSecrets()
	if err != nil {
		return err
	}
	var text strings.Builder
	for _, s := range slices.Concat([]Secret{now}, all) {
		if s != next {
			fmt.Fprintln(&text, s.Token())
		}
	}
	if err := atomicfile.Save(d.File(earlierSecretsFile), []byte(text.String())); err != nil {
		return fmt.Errorf("cannot keep the cluster's earlier secret: %w", err)
	}
	return nil
}

// ForgetEarlierSecrets wipes the secrets that the cluster had before a rotation.
func (d *Dir) ForgetEarlierSecrets() error { return atomicfile.Wipe(d.File(earlierSecretsFile)) }

// nextSecret is the stored form of the cluster's next secret during a rotation.
type nextSecret struct {
	Token string    `json:"token"`
	At    time.Time `json:"at"` // when the node got it
}

// NextSecret returns the secret to which the cluster is being rotated, and when this node got it. It returns false
// if there is none.
func (d *Dir) NextSecret() (s Secret, at time.Time, ok bool) {
	var n nextSecret
	b, err := os.ReadFile(d.File(nextSecretFile))
	if err == nil {
		err = json.Unmarshal(b, &n)
	}
	if err == nil {
		s, err = ParseToken(n.Token)
	}
	return s, n.At, err == nil
}

// SetNextSecret stores the secret to which the cluster is being rotated.
func (d *Dir) SetNextSecret(s Secret, now time.Time) error {
	b, err := json.Marshal(nextSecret{s.Token(), now})
	if err != nil {
		return err
	}
	return atomicfile.Save(d.File(nextSecretFile), b)
}

// ForgetNextSecret wipes the stored secret to which the cluster was being rotated.
func (d *Dir) ForgetNextSecret() error { return atomicfile.Wipe(d.File(nextSecretFile)) }

// HideTable moves the table away, so that the next run begins without one. No agent may be running here.
func (d *Dir) HideTable() error {
	err := os.Rename(d.File(Table), d.File(formerTable))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("cannot move the cluster state file aside: %w", err)
	}
	return nil
}

// ShowTable undoes HideTable. What the runs since then have stored is lost.
func (d *Dir) ShowTable() error {
	err := os.Rename(d.File(formerTable), d.File(Table))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("cannot move the cluster state file back: %w", err)
	}
	return nil
}

// FormerTable returns the records of the table that HideTable has moved away, and wipes that file.
func (d *Dir) FormerTable(log logrus.FieldLogger) ([]gossip.Record, error) {
	if _, err := os.Stat(d.File(formerTable)); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	store, recs, _, err := replica.OpenStore(d.File(formerTable), log)
	if err != nil {
		return nil, err
	}
	return recs, errors.Join(store.Close(), atomicfile.Wipe(d.File(formerTable)))
}
