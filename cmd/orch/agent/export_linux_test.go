package agent

var (
	RaisePriority = raisePriority
	NiceOf        = niceOf
)
