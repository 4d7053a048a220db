// Package record defines what the nodes of a cluster store in their replicated table: the kinds of records, with their keys, stamps and
// encodings, and what can be derived from one record alone. Package gossip replicates the table, and package index keeps it decoded.
//
// Records stay on disks and travel between releases, so keys and JSON names never change, even where the Go name differs.
//
// # Kinds
//
// Each kind of record is declared once, as a [Kind] next to its type, such as [ReceiverKind]. The declaration defines the keys, the
// decoding, the handling of unreadable records, when records leave the table, which parts are encrypted, and how records are restored
// from a backup. The index, [Rules], [Writer.Reseal] and [Restore] are driven by these declarations.
//
// # Stamps
//
// If two records have the same key, the one with the greater stamp wins. A stamp has four parts, compared in this order:
//
//	            Major                            Mid                             Minor                Writer
//	most kinds  incarnation                      removed                         version              boot
//	Job         incarnation                      precedence, removed             version              boot
//	Assignment  reruns and epoch                 owner                           the owner's writes   boot
//	Pin         an incarnation plus later moves  incarnation and epoch last run  version              boot
//	Delivery    incarnation of the receiver                                      version              boot
//	Runs        incarnation that followed                                        version              boot
//	Platforms   time of the first survey         removed                         version              boot
//	Count       period and decreases                                             number of tasks      boot
//	Dismissal   time of the event                removed                         version              boot
//
// # Rules
//
//   - A job that reuses a name is a new incarnation. Its number is its creation time, raised above every known incarnation of that name.
//     Slots and containers have the number too. Without it, a node that comes back after days would mistake the containers of a removed job
//     for those of the new one.
//   - A job with a schedule begins a new incarnation with each run, whose number is the time at which the run was due. If the run missed a
//     user's write to the previous incarnation, that write is reapplied. Incarnations never decrease, so after a run on a node with a fast
//     clock, the [Timer] stores the time of the last run.
//   - A user's change raises the record's precedence if more than half of the members responded to its node. Every other write keeps the
//     precedence, so no number of writes in a minority beats a majority's change that they lack. This applies to jobs and to the kinds
//     with [Traits.HasPrecedence]. Tokens have none, because a revoked token must stay revoked.
//   - A minority can still replace a majority's change with a later incarnation. Each node that had the change then reinstates it.
//   - A majority's removal wins over every other write to the same incarnation. A minority's removal loses only to a higher precedence.
//   - Records are neither ordered nor rejected by their write time. A node with a wrong clock would otherwise overwrite the others, or be
//     ignored. Only incarnations come from clocks, so a node whose clock is off by more than [MaxClockSkew] creates no jobs, and leaves
//     scheduled runs to others.
//   - The [Writer] is one boot of an agent, not a node. A node that starts on an old image of its disk would otherwise give two
//     different records the same stamp.
//   - While an attempt lasts, only the owner writes the record of its slot. If a node dies, nobody has to write anything: all others
//     see that it is dead.
//   - A container's labels contain enough information to rebuild its slot's record if the table loses it.
package record
