package record

import "github.com/exitae337/orchestergo/gossip"

// AddressIn returns the address in the record of a member, or "" if there is none, or it cannot be read.
func AddressIn(r gossip.Record, found bool) string {
	if !found || r.Removed {
		return ""
	}
	m, err := DecodeMember(r)
	if err != nil {
		return ""
	}
	return m.Address
}
