// Package index keeps one node's replicated table in decoded form, and computes what needs several records but no
// knowledge of which nodes are alive. Package world adds that.
//
// The core passes each record of the table to [Index.Apply], and each key that leaves it to [Index.Drop]. These rules hold:
//
//   - Of two records of one key the greater stamp wins, so neither order nor repetition matters.
//   - A record in the index is never changed. Whoever wants to write makes a modified copy, and stores that in the table.
//   - A record that cannot be read, as one of a later release, is logged and not acted on.
//   - The index has no lock. A read-only view (a [world.World]) shares its maps, and may be read while the node goes on. So each
//     map is cloned before the first write after a view is made, see [Writable]. LocalSlots, Displaced and Versions.Changed are not cloned,
//     and are only for the core.
package index
