package record

import "slices"

func LacksPrimary(copies []*Volume) bool {
	used := PrimaryOf(copies)
	return (used == nil || !used.LeftAt.IsZero()) && slices.ContainsFunc(copies, func(v *Volume) bool { return v.Replica })
}
