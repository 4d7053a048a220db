package record

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// Data that would be replaced, and of which nothing proves that they exist elsewhere, are set aside: they get a volume of their own
// on the node that has them. Only a person removes that.

// Aside says of a volume whose data it keeps.
type Aside struct {
	Volume string `json:"volume"`
	Why    string `json:"why"`              // a sentence for users
	Filled bool   `json:"filled,omitempty"` // the volume has these data; until then they are where they were
}

// WhyAside says which data a volume with Aside keeps. Filled says that it is known to have them.
func (v *Volume) WhyAside(filled bool) *reason.Reason {
	if filled {
		return reason.New(reason.SetAside, v.Aside.Why)
	}
	return reason.New(reason.ToSetAside, v.Aside.Why)
}

// WhyGone says that the engine of a node lacks a volume with Aside or, with known, only its directory.
func (v *Volume) WhyGone(node string, known bool) *reason.Reason {
	switch dir := (api.Volume{Type: "volume", Options: v.Options}).Directory(); {
	case known:
		return reason.New(reason.AsideNoDisk, v.Aside.Why)
	case dir != "":
		return reason.New(reason.AsideInDir, dir, v.Key.Name, node)
	}
	return reason.New(reason.AsideGone, v.Key.Name, node)
}
