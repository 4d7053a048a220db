package requests

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

func unreachable() *api.Error { return api.Errorf(api.NodeUnreachable, "node unreachable") }

// reached notes that the log of some task can be read. From then on faults are lines between the others, and no error of the request.
func (r *logReader) reached() error {
	r.anyRead = true
	return r.sendFaults()
}

// fault notes that lines of a task are missing. It tells the caller now if there are other lines to
// read.
func (r *logReader) fault(t logTask, err *api.Error) error {
	if t.isRequired() && err.Code == api.TaskNotFound {
		err = api.Errorf(api.LogsMissing, "%s", err.Detail)
	}
	r.mayFail = r.mayFail || !t.spare

	line := api.LogLine{Node: t.name, Fault: err, Incomplete: t.isRequired()}
	if t.id.Job != "" {
		line.Task, line.Epoch = t.id.Slot(), t.id.Epoch
	}
	r.faults = append(r.faults, line)
	if r.anyRead || r.options.Follow && r.more {
		return r.sendFaults()
	}
	return nil
}

func (r *logReader) sendFaults() error {
	for _, l := range r.faults {
		if err := r.each(l); err != nil {
			return err
		}
	}
	r.faults = nil
	return nil
}

// ofNode returns the fault of l. If a node is unreachable, it adds which one.
func ofNode(l api.LogLine) *api.Error {
	if l.Fault.Code != api.NodeUnreachable || l.Node == "" {
		return l.Fault
	}
	named := *l.Fault
	named.Detail = l.Node + ": " + named.Detail
	return &named
}

// end returns the error for the caller when there is nothing more to read, or nil.
func (r *logReader) end() error {
	switch {
	case len(r.faults) == 0 || !r.mayFail:
		return r.sendFaults()
	case len(r.faults) == 1:
		return ofNode(r.faults[0])
	}
	var all []string
	for i, l := range r.faults {
		if i == maxLogFaults {
			all = append(all, fmt.Sprintf("and %d more", len(r.faults)-i))
			break
		}
		all = append(all, fmt.Sprintf("%s: %s", cmp.Or(l.Task, l.Node), ofNode(l).Detail))
	}

	worst := max(0, slices.IndexFunc(r.faults, func(l api.LogLine) bool { return l.Incomplete }))
	return api.Errorf(r.faults[worst].Fault.Code, "%s", strings.Join(all, "; "))
}
