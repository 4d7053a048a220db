package core

import (
	"cmp"
	"fmt"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/internal/rights"
)

// mayJoin returns an error if the network that a task of j borrows has more than the maker of j allows.
func mayJoin(x *index.Index, j *record.Job) (err error) {
	who, lender := j.Creator(), x.Jobs[j.Spec.NetworkOf()]
	if who == nil || lender == nil {
		return nil
	}
	for _, life := range x.IncarnationsOf(lender) {
		for _, form := range life.Forms {
			err = cmp.Or(err, who.MayUse(*form))
		}
	}
	if err != nil {
		return fmt.Errorf("it uses the network of another job, which only an admin can give it now: %w", err)
	}
	return nil
}

// mayMount returns an error if the volume that the engine has for a task of j has more than the maker of j allows. J may be nil.
func mayMount(x *index.Index, j *record.Job, m Made, engine string) error {
	if j == nil || j.Creator() == nil {
		return nil
	}
	old := x.Volume(record.VolumeKey{Name: m.Source, Engine: engine})
	known := m.Find || old != nil && !old.Removed && !old.MayBeEmpty
	v := rights.Volume{Foreign: m.Made == 0 && !known, As: []api.Volume{{Type: "volume", Driver: m.Driver, Options: m.Options}}}
	return v.Permit(*j.Creator(), m.Source)
}
