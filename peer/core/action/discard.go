package action

import "github.com/exitae337/orchestergo/peer/core/record"

// Discard deletes a removed volume with its data, if the engine still has it.
type Discard struct {
	Volume      record.VolumeKey
	Incarnation int64 // as in Volume: the engine may have another volume of that name by now
	Unfinished  bool  // as in Volume
}

func DiscardOf(v *record.Volume) Discard { return Discard{v.Key, v.Incarnation, v.Unfinished} }

func (a Discard) String() string { return "delete volume " + a.Volume.Name }
