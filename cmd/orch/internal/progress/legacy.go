package progress

import (
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// This file has all that the waits know of the sentences of nodes that send no codes: release 0.3.0 (585abb0) and earlier.

// reasonCode returns the code of t.Reason. If the node has sent none, it is derived from the sentence.
func reasonCode(t api.Task) api.ReasonCode {
	switch {
	case t.ReasonCode != "":
		return t.ReasonCode
	case strings.HasPrefix(t.Reason, api.NotRestarted):
		return api.ReasonNotRestarted
	case strings.HasPrefix(t.Reason, api.NotYetReplaced):
		return api.ReasonNotYetReplaced
	case strings.HasPrefix(t.Reason, api.CopiesData):
		return api.ReasonCopiesData
	case strings.HasPrefix(t.Reason, api.AwaitsNetwork):
		return api.ReasonAwaitsNetwork
	}
	return ""
}

// unknownCode returns the code of t.Unknown. If the node has sent none, it is derived from the sentence.
func unknownCode(t api.Task) api.ReasonCode {
	switch {
	case t.UnknownCode != "" || t.Unknown == "":
		return t.UnknownCode
	case strings.HasPrefix(t.Unknown, "node "):
		return api.ReasonNodeSilent
	}
	return api.ReasonEngineSilent
}

// withUnknown returns t with Unknown set if only its Reason says that nobody knows whether it runs, as earlier releases do for a task
// whose node is away.
func withUnknown(t api.Task) api.Task {
	if why, ok := strings.CutPrefix(t.Reason, "still runs as far as is known: "); ok && t.Unknown == "" {
		t.Unknown = why
	}
	return t
}

// failedTask returns the id of the task whose failure has caused a rollback. Only the sentence names it, also in this release: nodes
// of 0.3.0 refuse to change a job with a field that they do not know.
func failedTask(back *api.RolledBack) string {
	id, _, _ := strings.Cut(back.Reason, ": ")
	return id
}
