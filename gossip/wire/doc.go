// Package wire defines the basics of all messages between nodes: the frame format and its size limits, protocol versions, and node IDs.
//
// During an upgrade, a release runs beside the previous one, and beside no other. Every build supports a range of protocol versions
// ([Versions]), and two nodes use the newest one that both support. Unknown fields of a frame are ignored, so a release can add fields
// without a new version. A release that needs more raises [MaxVersion], and compares it in one place. The next release deletes that
// comparison. There are no feature tags.
//
// # What is sent only for 0.9.0
//
// Nodes of 0.9.0 take a node that omits these values for an earlier release, and turn features off. No decision may depend on them, since
// the release that raises [MinVersion] to 4 stops sending them:
//
//   - the tag world.TagFeatureLevel, which world.IsTooOld reads only from nodes below version 4
//   - the field Version in package replicate, and Sparse in package migrate
//   - rpc.CheckVolumesResponse.KnowsConflictRules
//   - addresses.Service.Known
//   - bidding.Bid.Assumed
//
// Nodes of 0.9.0 also need the tag world.TagReadsFormat, and its commands need api.Plan.Searched and api.Plan.Resolved. These stay.
package wire
