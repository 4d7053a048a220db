package members

import "time"

// A Route says how this node reaches one member. It belongs to the pair: a server is dialable for a machine at home, and that machine
// is not for the server. The zero value is a member that is reached at its address, or of which nothing is known yet.
//
// While there is no connection with the member, the route is that of the last one.
type Route struct {
	Undialable bool   // the member does not answer at its address, so gossip goes over the libp2p connection with it
	Via        string // ID of the member that relays that connection; "" if it is direct
	Broken     bool   // the member is relayed although it has been dialable at this address, so a link or a firewall is at fault
	Narrow     bool   // the path to its address drops large packets, so segments are small, and gossip goes over the connection

	SilentSince time.Time // since when the member is silent, see [Silences]; zero if it is not
}
