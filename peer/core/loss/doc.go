// Package loss works out from the table what would happen if one node died now. It changes nothing, and holds no auction.
//
// The coordinators of the node's jobs would hold their auctions at the same time, so the order in which tasks are placed is open. The
// package therefore keeps apart what is sure and what is likely:
//
//   - A task surely stays down if no node could take it even if it came first, and surely moves if it finds room even if it comes last,
//     after the others have been placed as badly for it as can be. All other tasks compete.
//   - One likely order is played through. It says which of the competing tasks wait, who is stopped for a higher priority, and which
//     nodes the real use of the tasks overfills.
//
// Room means reservations, as in a bid. Tasks that wait already are left out, since a loss frees no room for them.
//
// # Terms
//
// A forecast is the effect of losing one node, and a fate is the effect on one task. A seeker is a task that would need another node.
package loss
