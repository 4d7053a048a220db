package action

import "strings"

// RenewLeases asks the members to promise this node its volumes for longer.
type RenewLeases struct{ Volumes []string }

func (a RenewLeases) String() string { return "ask the members for " + strings.Join(a.Volumes, ", ") }
