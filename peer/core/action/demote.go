package action

import "strings"

// When tasks have gone on with a copy of their volumes, the volumes of the earlier home become a copy where they lie. That takes a
// moment and loses nothing. Before the new home changes that copy, whatever only the copy has is set aside, see volume_aside.go. If no job
// asks for copies, the volumes stay as they are.

// Demote makes copies of volumes whose home this node was.
type Demote struct{ Volumes []string }

func (a Demote) String() string { return "make copies of " + strings.Join(a.Volumes, ", ") }
