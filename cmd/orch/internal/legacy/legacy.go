// Package legacy derives the fields that nodes of earlier releases do not send from the sentences that they do send. It is the only place
// where commands search the text of an API response. A field that the node has sent always wins.
package legacy

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// ReasonCode returns the code of t.Reason. If the node has sent none, it is derived from the sentence.
func ReasonCode(t api.Task) api.ReasonCode {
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
	case strings.Contains(t.Reason, "its time limit"):
		return api.ReasonTimeLimit
	}
	return ""
}

// UnknownCode returns the code of t.Unknown. If the node has sent none, it is derived from the sentence.
func UnknownCode(t api.Task) api.ReasonCode {
	switch {
	case t.UnknownCode != "" || t.Unknown == "":
		return t.UnknownCode
	case strings.HasPrefix(t.Unknown, "node "):
		return api.ReasonNodeSilent
	}
	return api.ReasonEngineSilent
}

// WithUnknown returns t with Unknown set if only its Reason says that nobody knows whether it runs, as earlier releases do for a task
// whose node is away.
func WithUnknown(t api.Task) api.Task {
	if why, ok := strings.CutPrefix(t.Reason, "still runs as far as is known: "); ok && t.Unknown == "" {
		t.Unknown = why
	}
	return t
}

// FailedTask returns the id of the task whose failure has caused a rollback. Only the sentence names it, also in this release: nodes
// of 0.3.0 refuse to change a job with a field that they do not know.
func FailedTask(back *api.RolledBack) string {
	id, _, _ := strings.Cut(back.Reason, ": ")
	return id
}

// IsOldEntry reports whether a node of an earlier release has listed the entry of a named volume.
func IsOldEntry(entry api.VolumeCopy) bool { return entry.Origin == "" && entry.Path == "" }

// CompleteVolume returns the entries of one volume with the fields that an earlier release leaves out, as far as they can be derived.
func CompleteVolume(entries []api.VolumeCopy) []api.VolumeCopy {
	createdByOrch := slices.ContainsFunc(entries, func(e api.VolumeCopy) bool { return !e.Adopted })
	adopted := slices.ContainsFunc(entries, func(e api.VolumeCopy) bool { return e.Adopted && !(e.Shared && createdByOrch) })

	entries = slices.Clone(entries)
	for i := range entries {
		e := &entries[i]
		if !IsOldEntry(*e) {
			continue
		}

		e.Origin = api.OriginUnknown
		if adopted {
			e.Origin = api.OriginAdopted
		}
		e.SetAside = strings.HasPrefix(e.Reason, "set aside:")
		e.LateWrites = strings.Contains(e.Reason, "may have writes that the new home lacks")
		_, where, _ := strings.Cut(e.Reason, "its files are in the directory ")
		dir, jobs, mounted := strings.Cut(where, ", mounted by ")
		e.Directory = dir
		if mounted {
			e.DirectoryJobs = strings.Split(jobs, ", ")
		}
	}
	return entries
}

// ServiceFault returns s.Fault. If the node has sent only s.Reason, it returns that without the refused connections.
func ServiceFault(s api.NamedService) string {
	if s.Fault != "" || s.LastRefusal != "" {
		return s.Fault
	}

	isRefusal := func(part string) bool { return strings.Contains(part, " refused a connection at ") }
	return strings.Join(slices.DeleteFunc(strings.Split(s.Reason, "; "), isRefusal), "; ")
}
