package record

import (
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// DismissalPrefix begins the key of every dismissal in the table.
const DismissalPrefix = "d/"

// DismissalKey names the alerts of one kind about one job or, if IsAboutVolume or IsAboutNode says so, about one volume or node.
type DismissalKey struct {
	Kind   api.AlertKind
	Name   string
	Engine string // that has the volume, for the kind data_found; else ""
}

// IsAboutVolume reports whether the key names a volume.
func (k DismissalKey) IsAboutVolume() bool {
	return k.Kind == api.AlertDataSetAside || k.Kind == api.AlertDataFound || k.Kind == api.AlertFailedOver
}

// IsAboutData reports whether the alert is about data. A user must name such an alert explicitly to dismiss it.
func (k DismissalKey) IsAboutData() bool { return k.IsAboutVolume() || k.Kind == api.AlertDataLeft }

// IsAboutNode reports whether the key's name is a node ID.
func (k DismissalKey) IsAboutNode() bool {
	return k.Kind == api.AlertOnlyRelay || k.Kind == api.AlertAgentCrashed || k.Kind == api.AlertNoTaskNetwork
}

// TableKey returns the key of the dismissal in the table.
func (k DismissalKey) TableKey() string {
	return strings.TrimSuffix(DismissalPrefix+string(k.Kind)+"/"+k.Name+"/"+k.Engine, "/")
}

// ParseDismissalKey parses a table key of the form d/KIND/NAME, or d/KIND/NAME/ENGINE for the kind data_found.
func ParseDismissalKey(key string) (DismissalKey, error) {
	rest, hasPrefix := strings.CutPrefix(key, DismissalPrefix)
	kind, subject, _ := strings.Cut(rest, "/")

	parsed := DismissalKey{Kind: api.AlertKind(kind), Name: subject}
	if parsed.Kind == api.AlertDataFound {
		parsed.Name, parsed.Engine, _ = strings.Cut(subject, "/")
	}

	if !hasPrefix || !parsed.hasValidSubject() {
		return DismissalKey{}, fmt.Errorf("invalid record key %.80q for a dismissed alert", key)
	}
	return parsed, nil
}

// hasValidSubject reports whether the key has a well-formed job name, volume name or node ID, as its kind requires.
func (k DismissalKey) hasValidSubject() bool {
	switch k.Kind {
	case api.AlertRolledBack, api.AlertRunFailed, api.AlertRunMissed, api.AlertDataLeft, api.AlertChangeLost, api.AlertCreatedTwice:
		return api.ValidJobName(k.Name)
	case api.AlertDataSetAside, api.AlertFailedOver:
		return api.ValidVolumeName(k.Name)
	case api.AlertDataFound:
		return api.ValidVolumeName(k.Name) && ValidEngine(k.Engine)
	case api.AlertOnlyRelay, api.AlertAgentCrashed, api.AlertNoTaskNetwork:
		node := api.NodeID(k.Name)
		return memberKey.MatchString(MemberKey(node))
	default:
		return false // a kind from a later release may have any subject
	}
}

// Dismissal is the record that a user has seen an alert about a past event. It silences that event alone, so the next one alerts again.
//
// The core removes the record when its subject is gone. The table's [Rules] do not do that. They must be the same on all nodes, also during
// an upgrade, or the tables would differ forever.
type Dismissal struct {
	Event int64 `json:"event"` // identifies the event by its time, in Unix ms

	Key     DismissalKey `json:"-"`
	Stamp   gossip.Stamp `json:"-"` // Major is at least Event, so the later event wins between concurrent dismissals
	Removed bool         `json:"-"`
}

// DismissalKind declares the records d/KIND/NAME. An unreadable record dismisses nothing.
var DismissalKind = declare(Kind[DismissalKey, *Dismissal]{
	Prefix:    DismissalPrefix,
	Transient: true,
	ParseKey:  ParseDismissalKey,
	Decode:    decodeDismissal,
})

func (d *Dismissal) stamp() *gossip.Stamp { return &d.Stamp }

// Record encodes the dismissal for the table.
func (d *Dismissal) Record(now time.Time) (gossip.Record, error) {
	return Encode(d.Key.TableKey(), d, d.Stamp, d.Removed, now)
}

// decodeDismissal decodes the record of a dismissal.
func decodeDismissal(r gossip.Record) (*Dismissal, error) {
	dismissal, key, err := decode[Dismissal](r, ParseDismissalKey)
	if err != nil {
		return nil, err
	}

	dismissal.Key = key
	dismissal.Stamp = r.Stamp
	dismissal.Removed = r.Removed
	return dismissal, nil
}
