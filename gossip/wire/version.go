package wire

// Oldest and newest version of the protocol between nodes that this build supports. Version 2 adds gossip over libp2p, and relays.
const (
	MinVersion = 1
	MaxVersion = 2
)
