package effect

import "github.com/exitae337/orchestergo/peer/core/action"

func DeleteOf(a action.Discard) DeleteVolume {
	return DeleteVolume{a.Volume.Name, a.Incarnation, a.Unfinished}
}
