package planted

// The bugs in the rules for messages. The operator's year has to notice them, since the simulator sends none.
const (
	HidesRelapses Bug = 860 + iota
	NeverEndsAlerts
	SaysAlertsAtOnce
)

// HidesRelapses reports whether the node keeps quiet about an alert that has come back.
func (b Bug) HidesRelapses() bool { return b == HidesRelapses }

// NeverEndsAlerts reports whether the node never says that an alert is over.
func (b Bug) NeverEndsAlerts() bool { return b == NeverEndsAlerts }

// SaysAlertsAtOnce reports whether the node tells of an alert however short it is.
func (b Bug) SaysAlertsAtOnce() bool { return b == SaysAlertsAtOnce }
