package planted

// The bugs in the rule that every writer of replicated data has a lease.
const (
	DirectoryNeedsNoLease Bug = 140 + iota
	JoinsWithoutLease
)

// SkipsDemotion is the bug in the rule that an old primary keeps its late writes.
const SkipsDemotion Bug = 150

// SkipsDemotion reports whether a new primary records an old one as a plain replica, if that node has a replica of another volume of
// the group.
func (b Bug) SkipsDemotion() bool { return b == SkipsDemotion }

// DirectoryNeedsNoLease reports whether a task may write to the directory of a replicated volume without a lease, through a bind mount.
func (b Bug) DirectoryNeedsNoLease() bool { return b == DirectoryNeedsNoLease }

// JoinsWithoutLease reports whether a volume that joins a replicated group gets its replicas before its quorum.
func (b Bug) JoinsWithoutLease() bool { return b == JoinsWithoutLease }
