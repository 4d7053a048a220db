package reason

// What is wrong with the image of a job that still runs.
const (
	KeptImage      Code = "uses the previous image, because the registry lookup failed: %s"
	LookupsFail    Code = "the last %d runs of %s used an earlier image, because the registry lookup failed"
	ImageNotCopied Code = "only node %s has the image of %s, so a failover depends on the registry: node %s keeps failing to fetch it"
)

// RunExplainWithout is the command that predicts the failure of a node.
const RunExplainWithout = "orch explain --without %s"
