package wire

// This file contains nothing else, because the release tests in scenarios replace it to build nodes with other versions.

// Oldest and newest version of the protocol between nodes that this build supports. Version 2 adds gossip over libp2p, and relays.
// Version 3 has the same messages, and says that the node enforces networks.
const (
	MinVersion = 1
	MaxVersion = 3
)
