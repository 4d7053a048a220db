// Package wire defines the basics of all messages between nodes: the frame format and its size limits, protocol versions, and node IDs.
//
// Nodes of different releases can work in one cluster. Every build supports a range of protocol
// versions ([Versions]), and two nodes use the newest one that both support. Unknown fields of a
// frame are ignored, so a release can add fields without a new version.
package wire
