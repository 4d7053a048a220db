package reason

// A home that is no source, see copies_source.go, hands its tasks over to a copy when a person moves them. A volume that has joined
// the load since that copy was last brought up to date has none there, and is sent as in any move.

// NoWholeCopy begins why a home does not hand over to a damaged copy.
const NoWholeCopy = "no copy is whole of "
