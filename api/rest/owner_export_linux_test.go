package rest

import "net/netip"

// OwnerIn returns the uid of the user who has the server's end of a connection, according to the
// tables of the kernel in a directory.
func OwnerIn(proc, server, client string) (int, error) {
	return ownerIn(proc, netip.MustParseAddrPort(server), netip.MustParseAddrPort(client))
}

// ListenerIn returns the uid of the user who listens at server, according to the output of lsof on
// macOS. It is -1 if there is none.
func ListenerIn(lsof, server string) int {
	s, ok := listenerAt(readLsof(lsof), netip.MustParseAddrPort(server))
	if !ok {
		return -1
	}
	return s.uid
}

// OwnerByNetlink is like OwnerIn, but asks the kernel and reads no table.
func OwnerByNetlink(server, client string) (int, error) {
	sockets, err := serverSockets(addrPort(server), addrPort(client))
	if err != nil {
		return 0, err
	}
	return ownerAmong(sockets, addrPort(server), addrPort(client))
}
