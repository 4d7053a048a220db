package action

// LeftNetworkOf reports whether a guest does not use the network that a lender has now. If the driver does not say, it does
// not if it started before.
func (h *Container) LeftNetworkOf(lender *Container) bool {
	switch {
	case h.Network != "" && lender.Network != "":
		return h.Network != lender.Network
	case h.PID == 0 || lender.PID == 0:
		return false // an engine that is busy does not say either when they started
	}
	return h.StartedAt.Before(lender.StartedAt)
}
