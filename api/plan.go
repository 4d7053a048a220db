package api

// An AssumedTask is the result of an earlier dry run for one task. A later dry run counts it instead of the task's current reservation.
type AssumedTask struct {
	Task      string    `json:"task"`               // "web.3"
	Node      NodeID    `json:"node,omitempty"`     // where the task would run; empty if it would stop
	Image     string    `json:"image,omitempty"`    // the image that the node would then have
	Resources Resources `json:"resources,omitzero"` // what the task would reserve
	Ports     []Port    `json:"ports,omitempty"`    // the host ports that it would occupy

	Apart ApartGroup `json:"apart,omitzero"` // the anti-affinity group that its job would have
}

// Validate returns an Invalid error if the task's ID or reservation is invalid.
func (t AssumedTask) Validate() error {
	if _, err := ParseTaskID(t.Task); err != nil {
		return err
	}
	if t.Resources.CPUs < 0 || t.Resources.Memory < 0 || len(t.Ports) > MaxPorts {
		return Errorf(Invalid, "task %s must have no negative resources, and at most %d ports", t.Task, MaxPorts)
	}
	return nil
}
