// Package record defines what the nodes of a cluster store in their replicated table: the kinds of records, with their keys, stamps
// and encodings, and what can be told from one record alone. Package gossip replicates the table, and package index keeps it decoded.
//
// Records stay on disks and travel between releases, so keys and JSON names never change, also where the Go name differs.
//
// # Kinds
//
// Each kind of record is declared once, as a [Kind] next to its type, such as [ReceiverKind]. The declaration defines the keys, the
// decoding, the handling of unreadable records, when records leave the table, which parts are encrypted, and how records are restored
// from a backup. The index, [Rules], [Writer.Reseal] and [Restore] are driven by these declarations.
//
// # Stamps
//
// When two records of one key meet, the one with the greater stamp wins. A stamp has four parts, compared in this order:
//
//	            Major                            Mid                             Minor                Writer
//	most kinds  incarnation                      removed                         version              boot
//	Assignment  epoch                            owner                           the owner's writes   boot
//	Pin         an incarnation plus later moves  incarnation and epoch last run  version              boot
//	Delivery    incarnation of the receiver                                      version              boot
//	Runs        incarnation that followed                                        version              boot
//	Dismissal   time of the event                removed                         version              boot
//
// # Rules
//
//   - A new job of an old name is a new incarnation. Its number is its creation time, raised above every known incarnation of that
//     name. Slots and containers have the number too. Without it, a node that comes back after days would take the containers of a
//     removed job for those of the new one.
//   - A job with a schedule begins a new incarnation with each run, whose number is the time at which the run was due. A user's write
//     to the incarnation before is repeated if the run was made without knowing of it. Incarnations cannot go back, so after a run by
//     a clock that was ahead, the [Timer] has the time of the last run.
//   - A removal wins over every other write to the same incarnation, also over a concurrent one on the other side of a partition. To
//     get the job back, a user creates it again.
//   - No clock orders two records, and no record is refused for its time. A node with a wrong clock would otherwise overwrite the
//     others, or be ignored. Only incarnations come from clocks, so a node whose clock is off by more than [MaxClockSkew] creates no
//     jobs, and leaves scheduled runs to others.
//   - The [Writer] is one boot of an agent, not a node. A node that starts on an old image of its disk would otherwise give two
//     different records the same stamp.
//   - While an attempt lasts, only the owner writes the record of its slot. If a node dies, nobody has to write anything: all others
//     see that it is dead.
//   - A container has in its labels what is needed to write the record of its slot again, if the table has lost it.
package record
