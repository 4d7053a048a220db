package planted

// The bugs in the rule that no job changes the replication of a volume by reading it.
const (
	ReadersReplaceReplicas Bug = 120 + iota
	ReadersLowerDemand
)

// ReadersReplaceReplicas reports whether the node records its replica as an ordinary volume when a global or scratch mount uses it.
func (b Bug) ReadersReplaceReplicas() bool { return b == ReadersReplaceReplicas }

// ReadersLowerDemand reports whether a job that only reads a volume can end the replicas that other jobs have asked for.
func (b Bug) ReadersLowerDemand() bool { return b == ReadersLowerDemand }
