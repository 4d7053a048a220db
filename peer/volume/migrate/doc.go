// Package migrate brings named volumes from one node to another while their tasks run.
//
// The node that has a volume opens a stream on the data connection of package links ([Carry.Begin]), and sends what
// differs, in rounds, as package tree finds it. The last round comes when nothing writes to the volume any more.
//
// The other node puts the copy beside the volume, in a directory that no container ever sees. When the last round is on
// its disk, the copy takes the place of the volume in one step. So a volume has no data, its earlier data or all of the new
// ones, whenever a node or an agent dies. A copy that is not whole stays for an hour. If the volume is sent again in that
// time, only what is missing is.
//
// A node sends a volume only to a node that has none of that name, or an empty one, or one that it had before the volume
// was carried elsewhere and that nobody has changed since. What that has is set aside, unless all of it comes again. Other data
// are somebody's, and stay.
//
// # Files
//
//   - carry.go: what a node needs to send and to receive
//   - part.go: where a copy is until it is whole
//   - send.go, receive.go: the two ends of a stream
//   - tidy.go: copies that never became whole
package migrate
