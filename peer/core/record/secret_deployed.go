package record

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// DeployedPrefix begins the key of every deployed value in the table. It sorts before [SecretPrefix], so that a rotation of the
// cluster's secret and a restore handle a value before the secret to which it may be copied.
const DeployedPrefix = "f/"

// DeployedKey names one value that a project has deployed for a secret.
type DeployedKey struct{ Project, Secret, Version string }

// DeployedKeyOf returns the key under which a deploy would have stored the value of one of the spec's secret files.
func DeployedKeyOf(spec *api.Job, f api.SecretFile) DeployedKey {
	return DeployedKey{spec.Project(), f.Secret, f.Version}
}

// TableKey returns the key in the table.
func (k DeployedKey) TableKey() string {
	return DeployedPrefix + k.Project + "/" + k.Secret + "/" + k.Version
}

// parseDeployedKey parses a table key of the form f/PROJECT/SECRET/VERSION.
func parseDeployedKey(key string) (DeployedKey, error) {
	parts := strings.Split(strings.TrimPrefix(key, DeployedPrefix), "/")
	if len(parts) == 3 {
		parsed := DeployedKey{Project: parts[0], Secret: parts[1], Version: parts[2]}
		if api.ValidProjectName(parsed.Project) && api.ValidSecretName(parsed.Secret) && parsed.Version != "" {
			return parsed, nil
		}
	}
	return DeployedKey{}, fmt.Errorf("invalid record key %.80q for a deployed secret value", key)
}

// Deployed is the record of a secret value sent by a deploy. A job of the project that refers to this version stays pinned to it until a
// user sets the secret directly. A Deployed is never changed in place.
//
// The value in the table is this struct as JSON, then a newline, and then the sealed bytes.
type Deployed struct {
	Value       SealedValue `json:"value"`          // sealed under the name of the secret
	SecretSetAt time.Time   `json:"after,omitzero"` // the [Secret.LastSet] that the deploy found

	Key     DeployedKey  `json:"-"`
	Stamp   gossip.Stamp `json:"-"` // Major is when the value was last sent, in Unix ms
	Removed bool         `json:"-"`
}

// DeployedKind declares the records f/PROJECT/SECRET/VERSION. They are not quarantined: one that comes back is collected again.
var DeployedKind = declare(Kind[DeployedKey, *Deployed]{
	Prefix:         DeployedPrefix,
	Subject:        subjectWithNoun("deployed value"),
	SealedPartName: "this value",
	ParseKey:       parseDeployedKey,
	Decode:         DecodeDeployed,
	Seal: func(d *Deployed, seal Sealer) (*Deployed, bool) {
		resealed, changed := seal(d.Key.Secret, d.Value)
		next := *d
		next.Value.Sealed = resealed.Sealed
		next.Value.Length = len(resealed.Sealed)
		return &next, changed
	},
	Restore: func(d *Deployed, fresh gossip.Stamp) { d.Stamp.Writer = fresh.Writer },
})

func (d *Deployed) stamp() *gossip.Stamp { return &d.Stamp }

// Tombstone returns the record that removes the deployed value. It does not contain the value.
func (d *Deployed) Tombstone(w Writer) *Deployed {
	return &Deployed{Key: d.Key, Stamp: w.RemovalStamp(d.Stamp), Removed: true}
}

// Record encodes the value for the table.
func (d *Deployed) Record(now time.Time) (gossip.Record, error) {
	r, err := Encode(d.Key.TableKey(), d, d.Stamp, d.Removed, now)
	r.Value = slices.Concat(r.Value, []byte("\n"), d.Value.Sealed)
	return r, err
}

// DecodeDeployed decodes the record of a deployed value. The value of a tombstone need not be readable.
func DecodeDeployed(r gossip.Record) (*Deployed, error) {
	key, err := parseDeployedKey(r.Key)
	if err != nil {
		return nil, err
	}

	deployed := &Deployed{Key: key, Stamp: r.Stamp, Removed: r.Removed}
	if r.Removed {
		return deployed, nil
	}

	header, sealed, _ := bytes.Cut(r.Value, []byte("\n"))
	if err := wire.Unmarshal(header, deployed); err != nil {
		return nil, fmt.Errorf("cannot decode record %.200q: %w", r.Key, err)
	}
	truncated := len(sealed) == 0 || deployed.Value.Length != len(sealed)
	if truncated || deployed.Value.Version != key.Version {
		return nil, fmt.Errorf("cannot decode record %.200q: value is truncated or has the wrong version", r.Key)
	}

	deployed.Value.Sealed = sealed
	return deployed, nil
}

// LastSet returns when a user last set the secret directly, rather than through a deploy. It is zero if that never happened or the secret
// is nil. Every direct write increases it, regardless of clock skew.
func (s *Secret) LastSet() time.Time {
	switch {
	case s == nil:
		return time.Time{}
	case s.FromDeploy:
		return s.SetAt
	}
	return s.UpdatedAt
}

// Overrides reports whether a user has set the secret directly since the value was deployed. The secret may be nil.
func (s *Secret) Overrides(d *Deployed) bool { return s.LastSet().After(d.SecretSetAt) }
